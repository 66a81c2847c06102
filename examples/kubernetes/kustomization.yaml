apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [paxos-chat.yaml]

# Set this to the image that you have built from examples/docker/Dockerfile.
images:
  - name: paxos-chat
    newName: paxos-chat
    newTag: 1.0.0

# `paxos-chat secret --secret-file secret` creates the file, and adds a certificate to cluster.json.
secretGenerator:
  - name: paxos-chat
    files: [secret]
    # A restore makes a new secret, which an outdated copy of this directory must not replace.
    options: {immutable: true}
configMapGenerator:
  - name: paxos-chat
    files: [cluster.json]
generatorOptions:
  disableNameSuffixHash: true
