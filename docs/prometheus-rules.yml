# Alerts of Prometheus for paxos-chat: see "Watched by Prometheus" in operating.md.
groups:
  - name: paxos-chat
    rules:
      - alert: PaxosChatNoQuorum
        expr: max by (job) (paxos_chat_has_quorum) == 0 or absent(paxos_chat_has_quorum)
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: >-
            The chat stands still: too few replicas reach each other. Start those that are down, with `paxos-chat cluster` on
            their machines, or mend the network between them.

      - alert: PaxosChatOneFailureFromNoQuorum
        expr: max by (job) (paxos_chat_voters_reached - floor(paxos_chat_voters / 2) - 1 and paxos_chat_voters > 1) == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: >-
            If one more replica fails, the chat stands still. `paxos-chat monitor --once` says which is missing: start it, or
            let another machine take its place with `paxos-chat replace`.

      - alert: PaxosChatReplicaDown
        expr: max by (job) (paxos_chat_voters_reached - paxos_chat_voters) < 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: >-
            A replica has been down for a quarter of an hour. `paxos-chat monitor --once` says which: start it, or let another
            machine take its place with `paxos-chat replace`.

      - alert: PaxosChatReplicaBehind
        expr: paxos_chat_healthy == 0 and on (job) max by (job) (paxos_chat_healthy) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            The replica at {{ $labels.instance }} is behind, or does not take part, while others do. Its address /healthz says
            why, and so does its log.

      - alert: PaxosChatDiskNearlyFull
        expr: paxos_chat_disk_low == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: >-
            The disk of the replica at {{ $labels.instance }} is nearly full. Make room, or move its data to a larger disk,
            before new messages are refused.

      - alert: PaxosChatClocksApart
        expr: abs(paxos_chat_clock_difference_seconds) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: >-
            The clock of {{ $labels.instance }} differs by {{ $value | humanizeDuration }} from those of most replicas. Set it,
            and let NTP keep it right.

      - alert: PaxosChatCertificateExpires
        expr: paxos_chat_certificate_expiry_timestamp_seconds - time() < 30 * 86400
        labels: {severity: warning}
        annotations:
          summary: >-
            The certificate of the replica at {{ $labels.instance }} expires in {{ $value | humanizeDuration }}. The chat will
            continue, but Prometheus will not read it. Renew it with the same key in cluster.json, and restart the replicas.
