version: 2
updates:
  - package-ecosystem: npm
    directory: /
    schedule:
      interval: weekly
    # Other runtime packages come one at a time, because we rely on the internals of some.
    groups:
      socket-io:
        patterns: [socket.io, socket.io-client]
      development:
        dependency-type: development
    ignore:
      # Node and its types stay on one LTS line, and string-width must match Ink's.
      - dependency-name: node
        update-types: ["version-update:semver-major"]
      - dependency-name: "@types/node"
        update-types: ["version-update:semver-major"]
      - dependency-name: string-width
        update-types: ["version-update:semver-major"]

  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: weekly
    groups:
      actions:
        patterns: ["*"]
