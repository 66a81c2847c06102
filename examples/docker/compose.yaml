name: paxos-chat

x-container: &container
  image: paxos-chat
  read_only: true
  cap_drop: [ALL]
  security_opt: [no-new-privileges:true]

x-replica: &replica
  <<: *container
  restart: unless-stopped
  healthcheck:
    test:
      - CMD
      - node
      - -e
      - >-
        https.get({port: 7100 + Number(process.env.PAXOS_CHAT_ID), path: '/readyz', rejectUnauthorized: false},
        ({statusCode}) => process.exit(statusCode === 200 ? 0 : 1))
    interval: 10s
    # Without this, `up --wait` gives up after three checks, while a replica may still be reading a long log.
    start_period: 10m

services:
  r0:
    <<: *replica
    environment: {PAXOS_CHAT_ID: 0}
    ports: ["7100:7100"]
    volumes: [config:/config:ro, r0:/data]
  r1:
    <<: *replica
    environment: {PAXOS_CHAT_ID: 1}
    ports: ["7101:7101"]
    volumes: [config:/config:ro, r1:/data]
  r2:
    <<: *replica
    environment: {PAXOS_CHAT_ID: 2}
    ports: ["7102:7102"]
    volumes: [config:/config:ro, r2:/data]

  # Creates the secret and restores backups. Only this service and the next can write to the configuration.
  setup:
    <<: *container
    profiles: [tools]
    build:
      context: ../..
      dockerfile: examples/docker/Dockerfile
    volumes: [config:/config, r0:/data]

  # Tries out a backup in an anonymous volume, which `run --rm` deletes. A restore recreates a missing cluster.json.
  check:
    <<: *container
    profiles: [tools]
    volumes: [config:/config, /data]

  # An invited member, who has neither the secret nor cluster.json.
  member:
    <<: *container
    profiles: [tools]
    command: [paxos-chat]
    environment: {PAXOS_CHAT_CONFIG: "", PAXOS_CHAT_SECRET_FILE: ""}
    volumes: [member:/data]

volumes:
  config:
  r0:
  r1:
  r2:
  member:
