apiVersion: v1
kind: Service
metadata:
  name: paxos-chat
spec:
  clusterIP: None
  # Replicas must find each other before any of them can be ready.
  publishNotReadyAddresses: true
  selector: {app: paxos-chat}
  ports:
    - {name: chat, port: 7100}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: paxos-chat
spec:
  # Equal to f, the number of failures that the cluster tolerates.
  maxUnavailable: 1
  selector:
    matchLabels: {app: paxos-chat}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: paxos-chat
spec:
  serviceName: paxos-chat
  replicas: 3
  # A replica is ready only with a majority, so no pod may wait for another one.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: paxos-chat}
  template:
    metadata:
      labels: {app: paxos-chat}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          # Preferred, so that the example also runs on one node. Make it required in production.
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app: paxos-chat}
      containers:
        - name: replica
          image: paxos-chat
          command: [paxos-chat, replica]
          env:
            - name: PAXOS_CHAT_ID
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['apps.kubernetes.io/pod-index']
            - {name: PAXOS_CHAT_CONFIG, value: /config/cluster.json}
            - {name: PAXOS_CHAT_SECRET_FILE, value: /config/secret}
            - {name: PAXOS_CHAT_DATA, value: /data/chat}
          ports:
            - {name: chat, containerPort: 7100}
          # The port opens after the recovery, which reads the whole log if the snapshot is missing.
          startupProbe:
            httpGet: {scheme: HTTPS, port: chat, path: /livez}
            periodSeconds: 2
            failureThreshold: 300
          # Liveness ignores the quorum, because a restart would not bring it back.
          livenessProbe:
            httpGet: {scheme: HTTPS, port: chat, path: /livez}
            timeoutSeconds: 5
          readinessProbe:
            httpGet: {scheme: HTTPS, port: chat, path: /readyz}
            # A new pod has a new address, and cluster DNS gives its peers the old one for up to 30 seconds.
            # If it were ready before they have reconnected, an update or a drain would stop the next pod too early.
            initialDelaySeconds: 45
            periodSeconds: 2
            timeoutSeconds: 2
          resources:
            requests: {cpu: 100m, memory: 256Mi}
            limits: {memory: 1Gi}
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
              - secret: {name: paxos-chat}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 1Gi}
