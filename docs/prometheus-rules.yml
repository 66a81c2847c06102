# Prometheus alerting rules for paxos-chat. See "Health checks and Prometheus" in operating.md.
groups:
  - name: paxos-chat
    rules:
      - alert: PaxosChatNoQuorum
        expr: max by (job) (paxos_chat_has_quorum) == 0 or absent(paxos_chat_has_quorum)
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: >-
            The chat is unavailable: too few replicas can reach each other. Start those that are down, with `paxos-chat cluster` on
            their machines, or repair the network between them.

      - alert: PaxosChatOneFailureFromNoQuorum
        expr: max by (job) (paxos_chat_voters_reached - floor(paxos_chat_voters / 2) - 1 and paxos_chat_voters > 1) == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: >-
            One more replica failure will stop the chat. `paxos-chat monitor --once` shows which one is missing. Start it, or
            move it to another machine with `paxos-chat replace`.

      - alert: PaxosChatReplicaDown
        expr: max by (job) (paxos_chat_voters_reached - paxos_chat_voters) < 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: >-
            A replica has been down for 15 minutes. `paxos-chat monitor --once` shows which one. Start it, or move it to
            another machine with `paxos-chat replace`.

      - alert: PaxosChatReplicaBehind
        expr: paxos_chat_healthy == 0 and on (job) max by (job) (paxos_chat_healthy) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            The replica at {{ $labels.instance }} is lagging or not voting while others are healthy. Check its /healthz
            endpoint and its log.

      - alert: PaxosChatDiskNearlyFull
        expr: paxos_chat_disk_low == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: >-
            The disk of the replica at {{ $labels.instance }} is nearly full. Free some space, or move its data to a larger disk,
            before new messages are refused.

      - alert: PaxosChatClocksApart
        expr: abs(paxos_chat_clock_difference_seconds) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: >-
            The clock of {{ $labels.instance }} differs by {{ $value | humanizeDuration }} from the majority. Correct it,
            and enable NTP.

      - alert: PaxosChatCertificateExpires
        expr: paxos_chat_certificate_expiry_timestamp_seconds - time() < 30 * 86400
        labels: {severity: warning}
        annotations:
          summary: >-
            The certificate of the replica at {{ $labels.instance }} expires in {{ $value | humanizeDuration }}. The chat will
            continue, but Prometheus will stop scraping it. Renew it with the same key in cluster.json, and restart the replicas.
