# Prometheus alerting rules for paxos-chat. See examples/prometheus/README.md.
groups:
  - name: paxos-chat
    rules:
      - alert: PaxosChatNoQuorum
        # A chat that is wholly down has no metrics, so it is recognized by its job's name, or by its recent past.
        # Under a name that does not start with paxos-chat, or if its targets vanish, it is missed after an hour, unless it is
        # the only chat. A job that you remove or rename raises this alert for that hour.
        expr: >-
          group by (job) (up{job=~"paxos-chat.*"} == 0 or last_over_time(paxos_chat_has_quorum[1h]))
          unless on (job) paxos_chat_has_quorum == 1
          or absent_over_time(paxos_chat_has_quorum[1h]) unless on () up{job=~"paxos-chat.*"} == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: >-
            The chat is unavailable: too few replicas hear each other. `paxos-chat monitor --once` says whether they are stopped,
            cut off, or held up by slow disks.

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

      - alert: PaxosChatDiskSlow
        expr: >-
          histogram_quantile(0.99, rate(paxos_chat_journal_sync_duration_seconds_bucket[5m])) > 0.5
          or paxos_chat_disk_slow == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: >-
            The disk of the replica at {{ $labels.instance }} takes more than half a second to sync, which delays messages
            and causes elections. Find out what else uses that disk, or move the data to a faster one.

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
