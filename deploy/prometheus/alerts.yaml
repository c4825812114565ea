# Alerts for a cluster whose nodes are scraped as the job "hexrd", each at /metrics on its port
# (README.md says how). What to do: docs/operations.md and docs/disaster-recovery.md.
groups:
  - name: hexrd
    rules:
      - alert: HexrdNoLeader # a node that does not answer knows none
        expr: max by (job) (hexrd_raft_has_leader or 0 * up{job="hexrd"}) < 1
        for: 30s
        labels: {severity: page}
        annotations:
          summary: No node answers and knows a leader, so no secret can be read.
          description: Bring back a majority of the nodes. If their disks are lost, see docs/disaster-recovery.md. If `hexrd status` is well, look at the scraper's certificate.

      - alert: HexrdNodeDown
        expr: up{job="hexrd"} == 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} does not answer."
          description: The cluster bears it while a majority runs. Look at the node's log.

      - alert: HexrdNodeNotReady
        expr: hexrd_healthy == 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} runs and answers no callers."
          description: "`hexrd status --addr NODE` says why: it may wait for a token to join."

      - alert: HexrdNodeLags
        expr: max by (job) (hexrd_fsm_applied_index) - on (job) group_right hexrd_fsm_applied_index > 10000
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} does not catch up."
          description: Its disk or network is too slow, or it is sent snapshot after snapshot.

      - alert: HexrdSVIDEnds
        expr: hexrd_svid_life_left < 0.25 # SPIRE renews at half of it
        labels: {severity: page}
        annotations:
          summary: The SVID of {{ $labels.instance }} ends soon and was not renewed.
          description: Look at the SPIRE agent on its machine, or renew its certificate files, or the CA if that ends first. Without a valid SVID the node talks to nobody.

      - alert: HexrdDiskFills
        expr: hexrd_disk_state >= 1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: The disk of {{ $labels.instance }} fills up.
          description: Make room before puts are refused.

      - alert: HexrdDiskRefusesPuts
        expr: max by (job) (hexrd_disk_verdict) >= 2
        labels: {severity: page}
        annotations:
          summary: The disks are so full that the cluster refuses puts.
          description: Grow them, or remove what else lies there. Below 2 % reads are refused, too.

      - alert: HexrdBackupOld
        expr: time() - max by (job) (hexrd_last_backup_seconds) > 2 * 3600
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: The newest backup is older than two hours, or there is none.
          description: Look at `hexrd backup run`.

      - alert: HexrdArchiveOld
        expr: time() - max by (job) (hexrd_last_archive_seconds > 0) > 2 * 3600
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: The audit was not archived for two hours.
          description: Look at `hexrd audit archive`. Nodes keep what no archive has, and their disks fill.

      - alert: HexrdWitnessesSilent
        expr: time() - max by (job) (hexrd_last_witnessed_seconds) > 2 * 3600
        for: 30m
        labels: {severity: ticket}
        annotations:
          summary: Witnesses did not sign the audit for two hours.
          description: "`hexrd audit witness` logs which of them refuse, and why. If one says that the history was rewritten, keep the directories of all nodes."

      - alert: HexrdCanaryRead
        # The count is the cluster's, and a node with a new disk counts the old reads again while it catches up.
        expr: max by (job) (hexrd_canary_reads_total) > max by (job) (min_over_time(hexrd_canary_reads_total[15m]))
        labels: {severity: page}
        annotations:
          summary: An agent read a canary, a secret that nobody needs.
          description: "`hexrd audit query --outcome canary --since 1h` says who it was. Look at what that agent was told to do."

      - alert: HexrdRotationsOverdue
        expr: max by (job) (hexrd_rotations_overdue) > 0
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value }} secrets should have been rotated."
          description: "An operator's `hexrd list --overdue` names them. Any agent can set a schedule: its tenant's provisioner ends one with `hexrd rotate --every 0s`."

      - alert: HexrdUnknownIdentities
        expr: sum by (job) (increase(hexrd_api_calls_total{answer="UNKNOWN_IDENTITY"}[10m])) > 0
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: A workload calls with a SPIFFE ID that no rule is for.
          description: "`hexrd identity refused` lists them."

      - alert: HexrdDenialsRise
        # Before the first denial there is no series to compare with.
        expr: |
          sum by (job) (rate(hexrd_api_calls_total{method!~".*Peer/.*", answer=~"DENIED|WRONG_CLASS|BROKERED|UNBOUND|BLOCKED"}[10m])) > 0.1
            unless sum by (job) (rate(hexrd_api_calls_total{method!~".*Peer/.*", answer=~"DENIED|WRONG_CLASS|BROKERED|UNBOUND|BLOCKED"}[10m]))
              <= 0.1 + 3 * sum by (job) (rate(hexrd_api_calls_total{method!~".*Peer/.*", answer=~"DENIED|WRONG_CLASS|BROKERED|UNBOUND|BLOCKED"}[10m] offset 1h))
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: Callers are refused more often than an hour ago.
          description: "`hexrd audit query --outcome denied --since 1h` says who asks for what."
