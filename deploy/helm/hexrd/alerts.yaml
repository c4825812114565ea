# Alerts for a cluster whose nodes are scraped as the job "hexrd".
# docs/monitor.md says how to scrape them, and has the first step for each alert.
groups:
  - name: hexrd
    rules:
      - alert: HexrdNoLeader # a node that does not answer knows none
        expr: max by (job) (hexrd_raft_has_leader or 0 * up{job="hexrd"}) < 1
        for: 30s
        labels: {severity: page}
        annotations:
          summary: No reachable node reports a leader, so secrets cannot be read.
          description: Bring back a majority of the nodes. If their disks are lost, see docs/disaster-recovery.md. If `hexrd status` shows a healthy cluster, check the scraper's certificate.

      - alert: HexrdClosed
        expr: max by (job) (hexrd_closed) > 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: The cluster was restored or recovered, and refuses agents until an operator opens it.
          description: Redo the lost removals and blocks as docs/disaster-recovery.md shows, then run `hexrd open`.

      - alert: HexrdNodeDown
        expr: up{job="hexrd"} == 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} is unreachable."
          description: The cluster tolerates this while a majority of the nodes is running. Check the node's log.

      - alert: HexrdNodeNotReady
        expr: hexrd_healthy == 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} is running but not ready."
          description: "`hexrd status --addr NODE` shows why. The node may be waiting for a join token. If it is behind the leader, the cluster tolerates one failure fewer."

      - alert: HexrdNodeLags
        expr: max by (job) (hexrd_fsm_applied_index) - on (job) group_right hexrd_fsm_applied_index > 10000
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} is lagging behind the cluster."
          description: Its disk or network is too slow, or it keeps receiving snapshots without catching up.

      - alert: HexrdDiskSlow
        # A disk that stalls can have a low mean, because many quick writes fit between its stalls.
        expr: |
          rate(hexrd_raft_log_write_seconds_sum[2m]) / rate(hexrd_raft_log_write_seconds_count[2m]) > 0.1
            or increase(hexrd_raft_log_write_seconds_count[2m]) - ignoring (le) increase(hexrd_raft_log_write_seconds_bucket{le="0.256"}[2m]) > 6
        for: 3m
        labels: {severity: ticket}
        annotations:
          summary: The disk of {{ $labels.instance }} is slow.
          description: Check whether its volume is throttled or failing. Repair it before you restart another node, or every call will wait for it.

      - alert: HexrdCallsSlow
        expr: histogram_quantile(0.9, sum by (job, instance, le) (rate(hexrd_api_call_seconds_bucket{method=~".*Vault/(Get|BatchGet|List|Put|Use)"}[2m]))) > 0.5
        for: 3m
        labels: {severity: ticket}
        annotations:
          summary: More than a tenth of the calls at {{ $labels.instance }} take over half a second.
          description: "`hexrd status` names slow disks. If it names none, check the nodes' processors and the network between them."

      - alert: HexrdCallsTimeOut # nodes can have a leader, and still commit too slowly for any caller
        expr: |
          sum by (job) (rate(hexrd_api_calls_total{method=~".*Vault/(Get|BatchGet|List|Put|Use)", answer=~"OUTCOME_UNKNOWN|DEADLINE|NO_LEADER|OVERLOADED|SHEDDING"}[2m]))
            / sum by (job) (rate(hexrd_api_calls_total{method=~".*Vault/(Get|BatchGet|List|Put|Use)"}[2m])) > 0.1
        for: 3m
        labels: {severity: page}
        annotations:
          summary: More than a tenth of the calls time out, or are refused by an overloaded node.
          description: "`hexrd status` names the nodes that are slow, behind or unreachable, or that have a backlog."

      - alert: HexrdConnectionsFull
        expr: hexrd_connections / hexrd_connections_max > 0.9
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} is near its limit on connections in the pool {{ $labels.pool }}."
          description: At the limit the node closes idle connections, and their clients reconnect. Raise the node's max_connections, or add nodes.

      - alert: HexrdCallersThrottled
        expr: sum by (job, answer) (rate(hexrd_api_calls_total{answer=~"RATE_LIMITED|TOO_MANY_IN_FLIGHT|TOO_MANY_STREAMS"}[5m])) > 0
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: Callers keep getting {{ $labels.answer }}. All replicas of an agent share its limits.
          description: "`hexrd audit query --operation throttled --since 15m` names the agent. Block it, add nodes, or raise the setting that its errors name."

      - alert: HexrdConnectionsEvicted
        expr: rate(hexrd_connections_evicted_total{pool="tenants"}[5m]) > 0
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} keeps closing agents' connections to make room."
          description: The pool is full, or one identity has half of it. Raise the node's max_connections, or add nodes.

      - alert: HexrdSVIDEnds
        # SPIRE renews at 0.5. In the CA's last month a new certificate has most of its short life left, and must not end the alert.
        expr: |
          (hexrd_svid_life_left < 0.25 unless hexrd_svid_expiry_seconds - time() > 30 * 86400)
            or (hexrd_ca_expiry_seconds > 0) - time() < 30 * 86400
        labels: {severity: page}
        annotations:
          summary: The SVID of {{ $labels.instance }} expires soon and has not been renewed.
          description: Check the SPIRE agent on its machine, or renew its certificate files. If the CA expires first, renew the CA. Without a valid SVID, the node cannot reach peers or serve clients.

      - alert: HexrdCertificatesExpire
        expr: max by (job) (hexrd_certificates_expiring) > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: The certificate of a node, an operator or a service has less than 30 days and less than a quarter of its lifetime left.
          description: "`hexrd status` lists the certificates, and `hexrd cert renew --help` says how to renew them."

      - alert: HexrdCAExpires
        expr: min by (job) (hexrd_ca_expiry_seconds > 0) - time() < 365 * 86400
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: The CA that signed the nodes' certificates expires in less than a year.
          description: The cluster then stops, and no renewal extends that date. See "Replace the CA" in docs/operations.md.

      - alert: HexrdIssuerKeysStale
        expr: min by (job) (hexrd_oidc_keys_age_seconds) > 3 * 3600 # a lagging node overstates the age
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: The keys of an OIDC issuer have not been confirmed for three hours.
          description: Check `hexrd oidc list` and the log of `hexrd oidc sync`. Logins fail once the issuer changes its key, or after seven days.

      - alert: HexrdDiskFullInTwoWeeks
        # The trend is a day's, so that a busy hour or a compaction does not count. A new node needs six hours to have one, and a removed one has none.
        expr: predict_linear(hexrd_disk_free_bytes[1d], 14 * 86400) < 0 and hexrd_disk_free_bytes offset 6h and hexrd_disk_free_bytes
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: The disk of {{ $labels.instance }} will be full within two weeks.
          description: Every read adds an audit row. Grow the disk, or archive the audit log and set audit_keep. See "Disk size" in docs/plan.md.

      - alert: HexrdNodeDamaged
        expr: hexrd_damaged == 1
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has a damaged file. It may keep destroyed values, and exits if a log entry needs a damaged row."
          description: Replace its disk before you change any other node. See "A node is damaged" in docs/disaster-recovery.md.

      - alert: HexrdSnapshotsFail
        expr: hexrd_snapshots_failing == 1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: The snapshots of {{ $labels.instance }} keep failing, so its Raft log keeps growing.
          description: Read its log. Unless its disk is just full, see "A node is damaged" in docs/disaster-recovery.md.

      - alert: HexrdScrubOld
        # A restart resets the metric to 0, so this looks back. It skips nodes that are gone, or were first seen in the last three days.
        expr: |
          time() - max_over_time(hexrd_last_scrub_seconds[3d]) > 3 * 86400
            and hexrd_last_scrub_seconds and last_over_time(hexrd_last_scrub_seconds[1d] offset 3d)
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has completed no scrub in three days, so damage may go unnoticed."
          description: Read its log, and check whether it restarts before a scrub can end. See "Scrubs" in docs/monitor.md.

      - alert: HexrdNoRoomForSnapshot
        expr: max by (job) (hexrd_store_bytes) + 128 * 2^20 - on (job) group_right hexrd_disk_free_bytes > 0 # with two log segments
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} needs {{ $value | humanize1024 }}B more free space to receive a snapshot."
          description: If the node falls far behind, it cannot catch up. Grow its disk. See "Disk size" in docs/plan.md.

      - alert: HexrdDiskFills
        expr: hexrd_disk_state >= 1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: The disk of {{ $labels.instance }} is filling up.
          description: Free disk space before the cluster starts rejecting puts.

      - alert: HexrdDiskRefusesPuts
        expr: max by (job) (hexrd_disk_verdict) >= 2
        labels: {severity: page}
        annotations:
          summary: The cluster is rejecting puts because disk space is low.
          description: Grow the disks or delete unrelated files. Below 2 % free space, reads fail too.

      - alert: HexrdBackupOld
        expr: time() - max by (job) (hexrd_last_backup_seconds) > 2 * 3600
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: The newest backup is older than two hours, or there is none.
          description: Check the log of `hexrd backup run`.

      - alert: HexrdBackupsShortOfSpace
        expr: max by (job) (hexrd_backups_short_of_space) > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: The volume of a backup service has room for fewer backups than its --keep.
          description: "`hexrd status` names the service. Once the volume is full, it deletes its backups early, and it fails when three no longer fit. Grow or free the volume, or lower --keep."

      - alert: HexrdArchiveOld
        expr: time() - max by (job) (hexrd_last_archive_seconds > 0 or (hexrd_last_archive_seconds and hexrd_audit_keep_seconds > 0)) > 2 * 3600
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: The audit log has not been archived for two hours.
          description: Check the log of `hexrd audit archive`. Nodes keep audit rows until they are archived, so their disks will fill up.

      - alert: HexrdWitnessesSilent
        expr: time() - max by (job) (hexrd_last_witnessed_seconds) > 2 * 3600
        for: 30m
        labels: {severity: ticket}
        annotations:
          summary: Witnesses have not signed the audit log for two hours.
          description: "`hexrd audit witness` logs which witnesses refuse, and why. If one reports a rewritten history, preserve every node's data directory."

      - alert: HexrdCanaryRead
        # The count is the cluster's, and a node with a new disk counts the old reads again while it catches up.
        expr: max by (job) (hexrd_canary_reads_total) > max by (job) (min_over_time(hexrd_canary_reads_total[15m]))
        labels: {severity: page}
        annotations:
          summary: An agent tried to read a canary (a decoy secret).
          description: "`hexrd audit query --outcome canary --since 1h` shows which agent. Review the prompts and inputs that it received."

      - alert: HexrdRotationsOverdue
        expr: max by (job) (hexrd_rotations_overdue) > 0
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value }} secrets are overdue for rotation."
          description: "Run `hexrd list --overdue` as an operator to list them. Any agent can set a schedule, and its tenant's provisioner can remove it with `hexrd rotate --every 0s`."

      - alert: HexrdUnknownIdentities
        expr: sum by (job) (increase(hexrd_api_calls_total{answer="UNKNOWN_IDENTITY"}[10m])) > 0
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: A workload is calling with a SPIFFE ID that matches no identity rule.
          description: "`hexrd identity refused` lists the rejected IDs."

      - alert: HexrdDenialsRise
        # Before the first denial there is no series to compare with.
        expr: |
          sum by (job) (rate(hexrd_api_calls_total{method!~".*Peer/.*", answer=~"DENIED|WRONG_CLASS|BROKERED|UNBOUND|BLOCKED"}[10m])) > 0.1
            unless sum by (job) (rate(hexrd_api_calls_total{method!~".*Peer/.*", answer=~"DENIED|WRONG_CLASS|BROKERED|UNBOUND|BLOCKED"}[10m]))
              <= 0.1 + 3 * sum by (job) (rate(hexrd_api_calls_total{method!~".*Peer/.*", answer=~"DENIED|WRONG_CLASS|BROKERED|UNBOUND|BLOCKED"}[10m] offset 1h))
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: More requests are being denied than an hour ago.
          description: "`hexrd audit query --outcome denied --since 1h` shows the callers and what they requested."
