# A pod in which a backup is tried out, away from the volumes of the replicas. See README.md.
apiVersion: v1
kind: Pod
metadata:
  name: check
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
    - name: check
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
      emptyDir: {}
