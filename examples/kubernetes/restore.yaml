# A new volume for replica 0, and a pod in which `paxos-chat restore` fills it. See README.md.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-paxos-chat-0
  labels: {app: paxos-chat}
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: {storage: 1Gi}
---
apiVersion: v1
kind: Pod
metadata:
  name: restore
spec:
  automountServiceAccountToken: false
  terminationGracePeriodSeconds: 0
  securityContext:
    runAsNonRoot: true
    runAsUser: 1000
    runAsGroup: 1000
    fsGroup: 1000
    seccompProfile: {type: RuntimeDefault}
  containers:
    - name: restore
      # Use the same image as in kustomization.yaml.
      image: paxos-chat:1.0.0
      command: [sleep, infinity]
      securityContext:
        readOnlyRootFilesystem: true
        allowPrivilegeEscalation: false
        capabilities: {drop: [ALL]}
      volumeMounts:
        - {name: config, mountPath: /config, readOnly: true}
        - {name: data, mountPath: /data}
  volumes:
    - name: config
      projected:
        defaultMode: 0440
        sources:
          - configMap: {name: paxos-chat}
          - secret: {name: paxos-chat, optional: true}
    - name: data
      persistentVolumeClaim: {claimName: data-paxos-chat-0}
