# promtool test rules alerts_test.yaml
rule_files: [alerts.yaml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - {series: 'hexrd_closed{job="hexrd", instance="a"}', values: "1x10 0x10"}
      - {series: 'hexrd_closed{job="hexrd", instance="b"}', values: "_x3 1x7 0x10"}
    alert_rule_test:
      - {eval_time: 4m, alertname: HexrdClosed}
      - eval_time: 6m
        alertname: HexrdClosed
        exp_alerts:
          - exp_labels: {severity: page, job: hexrd}
            exp_annotations:
              summary: The cluster was restored or recovered, and refuses agents until an operator opens it.
              description: Redo the lost removals and blocks as docs/disaster-recovery.md shows, then run `hexrd open`.
      - {eval_time: 12m, alertname: HexrdClosed}
  - interval: 1m
    input_series:
      - {series: 'hexrd_raft_has_leader{job="hexrd", instance="a"}', values: "1x5 0x10"}
      - {series: 'hexrd_raft_has_leader{job="hexrd", instance="b"}', values: "1x5 0x10"}
      - {series: 'hexrd_fsm_applied_index{job="hexrd", instance="a"}', values: "0+60000x30"}
      - {series: 'hexrd_fsm_applied_index{job="hexrd", instance="b"}', values: "0x30"}
      - {series: 'hexrd_last_backup_seconds{job="hexrd", instance="a"}', values: "0x200"}
      - {series: 'hexrd_last_archive_seconds{job="hexrd", instance="a"}', values: "60x200"}
      - {series: 'hexrd_last_archive_seconds{job="never archived", instance="a"}', values: "0x200"}
      - {series: 'hexrd_last_witnessed_seconds{job="hexrd", instance="a"}', values: "60x200"}
      - {series: 'hexrd_last_witnessed_seconds{job="hexrd", instance="b"}', values: "0x200"}
      - {series: 'hexrd_last_witnessed_seconds{job="no witnesses", instance="a"}', values: "NaN+0x200"}
      - {series: 'hexrd_api_calls_total{job="hexrd", instance="a", answer="DENIED"}', values: "0x90 0+60x60"}
      - {series: 'hexrd_api_calls_total{job="first denials", instance="a", answer="DENIED"}', values: "_x91 0+60x60"}
      - {series: 'hexrd_canary_reads_total{job="hexrd", instance="a"}', values: "0x90 1x90"}
      - {series: 'hexrd_canary_reads_total{job="hexrd", instance="new disk"}', values: "0x90 1x50 0 1x38"}
      - {series: 'hexrd_svid_life_left{job="hexrd", instance="a"}', values: "0.8 0.55 0.98 0.7 0.45 0.2"}
      - {series: 'up{job="hexrd", instance="a"}', values: "1x15 0x40"}
      - {series: 'up{job="hexrd", instance="b"}', values: "1x15 0x40"}
    alert_rule_test:
      - {eval_time: 89m, alertname: HexrdCanaryRead}
      - eval_time: 95m
        alertname: HexrdCanaryRead
        exp_alerts:
          - exp_labels: {severity: page, job: hexrd}
            exp_annotations:
              summary: An agent tried to read a canary (a decoy secret).
              description: "`hexrd audit query --outcome canary --since 1h` shows which agent. Review the prompts and inputs that it received."
      - {eval_time: 150m, alertname: HexrdCanaryRead}
      - {eval_time: 120m, alertname: HexrdArchiveOld}
      - eval_time: 130m
        alertname: HexrdArchiveOld
        exp_alerts:
          - exp_labels: {severity: ticket, job: hexrd}
            exp_annotations:
              summary: The audit log has not been archived for two hours.
              description: Check the log of `hexrd audit archive`. Nodes keep audit rows until they are archived, so their disks will fill up.
      - {eval_time: 140m, alertname: HexrdWitnessesSilent}
      - eval_time: 160m
        alertname: HexrdWitnessesSilent
        exp_alerts:
          - exp_labels: {severity: ticket, job: hexrd}
            exp_annotations:
              summary: Witnesses have not signed the audit log for two hours.
              description: "`hexrd audit witness` logs which witnesses refuse, and why. If one reports a rewritten history, preserve every node's data directory."
      - {eval_time: 4m, alertname: HexrdSVIDEnds}
      - eval_time: 5m
        alertname: HexrdSVIDEnds
        exp_alerts:
          - exp_labels: {severity: page, job: hexrd, instance: a}
            exp_annotations:
              summary: The SVID of a expires soon and has not been renewed.
              description: Check the SPIRE agent on its machine, or renew its certificate files. If the CA expires first, renew the CA. Without a valid SVID, the node cannot reach peers or serve clients.
      - {eval_time: 4m, alertname: HexrdNoLeader}
      - eval_time: 40m # the series above have ended: nobody answers
        alertname: HexrdNoLeader
        exp_alerts:
          - exp_labels: {severity: page, job: hexrd}
            exp_annotations:
              summary: No reachable node reports a leader, so secrets cannot be read.
              description: Bring back a majority of the nodes. If their disks are lost, see docs/disaster-recovery.md. If `hexrd status` shows a healthy cluster, check the scraper's certificate.
      - eval_time: 8m
        alertname: HexrdNoLeader
        exp_alerts:
          - exp_labels: {severity: page, job: hexrd}
            exp_annotations:
              summary: No reachable node reports a leader, so secrets cannot be read.
              description: Bring back a majority of the nodes. If their disks are lost, see docs/disaster-recovery.md. If `hexrd status` shows a healthy cluster, check the scraper's certificate.
      - eval_time: 15m
        alertname: HexrdNodeLags
        exp_alerts:
          - exp_labels: {severity: ticket, job: hexrd, instance: b}
            exp_annotations:
              summary: b is lagging behind the cluster.
              description: Its disk or network is too slow, or it keeps receiving snapshots without catching up.
      - {eval_time: 60m, alertname: HexrdBackupOld}
      - {eval_time: 80m, alertname: HexrdDenialsRise}
      - eval_time: 120m
        alertname: HexrdDenialsRise
        exp_alerts:
          - exp_labels: {severity: ticket, job: hexrd}
            exp_annotations:
              summary: More requests are being denied than an hour ago.
              description: "`hexrd audit query --outcome denied --since 1h` shows the callers and what they requested."
          - exp_labels: {severity: ticket, job: first denials}
            exp_annotations:
              summary: More requests are being denied than an hour ago.
              description: "`hexrd audit query --outcome denied --since 1h` shows the callers and what they requested."
  - name: the CA's last year
    interval: 1m
    input_series:
      - {series: 'hexrd_ca_expiry_seconds{job="SPIRE", instance="a"}', values: 0x10}
      - {series: 'hexrd_ca_expiry_seconds{job="366 days", instance="a"}', values: 31622400x10}
      - {series: 'hexrd_ca_expiry_seconds{job="364 days", instance="a"}', values: 31449600x10}
      - {series: 'hexrd_ca_expiry_seconds{job="364 days", instance="has the new CA"}', values: 315360000x10}
      # A node that has just got a new key, 20 days before the CA expires.
      - {series: 'hexrd_ca_expiry_seconds{job="20 days", instance="a"}', values: 1728000x10}
      - {series: 'hexrd_svid_expiry_seconds{job="20 days", instance="a"}', values: 1728000x10}
      - {series: 'hexrd_svid_life_left{job="20 days", instance="a"}', values: 0.99x10}
    promql_expr_test:
      - eval_time: 10m
        expr: count by (alertname, job) (ALERTS{alertname=~"HexrdCAExpires|HexrdSVIDEnds", alertstate="firing"})
        exp_samples:
          - {labels: '{alertname="HexrdCAExpires", job="364 days"}', value: 1}
          - {labels: '{alertname="HexrdCAExpires", job="20 days"}', value: 1}
          - {labels: '{alertname="HexrdSVIDEnds", job="20 days"}', value: 1}
  - name: a small volume for backups
    interval: 1m
    input_series:
      - {series: 'hexrd_backups_short_of_space{job="hexrd", instance="a"}', values: 0x10 1x10 0x10}
    promql_expr_test:
      - {eval_time: 10m, expr: 'count(ALERTS{alertname="HexrdBackupsShortOfSpace", alertstate="firing"})'}
      - {eval_time: 20m, expr: 'count(ALERTS{alertname="HexrdBackupsShortOfSpace", alertstate="firing"})', exp_samples: [{value: 1}]}
      - {eval_time: 30m, expr: 'count(ALERTS{alertname="HexrdBackupsShortOfSpace", alertstate="firing"})'}
  - name: without SPIRE
    interval: 1m
    input_series:
      - {series: 'hexrd_svid_life_left{job="hexrd", instance="a"}', values: 0.2x30}
      - {series: 'hexrd_svid_expiry_seconds{job="hexrd", instance="a"}', values: 6307200x30} # 73 days of a year are left
      - {series: 'hexrd_certificates_expiring{job="hexrd", instance="a"}', values: 0x10 1x20}
      - {series: 'hexrd_oidc_keys_age_seconds{job="hexrd", instance="a"}', values: 10200+60x30}
    alert_rule_test:
      - {eval_time: 10m, alertname: HexrdSVIDEnds}
      - {eval_time: 10m, alertname: HexrdCertificatesExpire}
      - {eval_time: 10m, alertname: HexrdIssuerKeysStale}
      - eval_time: 20m
        alertname: HexrdCertificatesExpire
        exp_alerts:
          - exp_labels: {severity: ticket, job: hexrd}
            exp_annotations:
              summary: The certificate of a node, an operator or a service has less than 30 days and less than a quarter of its lifetime left.
              description: "`hexrd status` lists the certificates, and `hexrd cert renew --help` says how to renew them."
      - eval_time: 20m
        alertname: HexrdIssuerKeysStale
        exp_alerts:
          - exp_labels: {severity: ticket, job: hexrd}
            exp_annotations:
              summary: The keys of an OIDC issuer have not been confirmed for three hours.
              description: Check `hexrd oidc list` and the log of `hexrd oidc sync`. Logins fail once the issuer changes its key, or after seven days.
  - interval: 1m
    input_series:
      - {series: 'hexrd_last_archive_seconds{job="never worked", instance="a"}', values: "0x200"}
      - {series: 'hexrd_audit_keep_seconds{job="never worked", instance="a"}', values: "604800x200"}
    promql_expr_test:
      - {eval_time: 130m, expr: 'count(ALERTS{alertname="HexrdArchiveOld", alertstate="firing"})', exp_samples: [{value: 1}]}
  - interval: 1m
    input_series:
      - {series: 'hexrd_connections{job="hexrd", instance="a", pool="tenants"}', values: 3000x15 4096x15}
      - {series: 'hexrd_connections_max{job="hexrd", instance="a", pool="tenants"}', values: 4096x30}
    promql_expr_test:
      - {eval_time: 15m, expr: 'ALERTS{alertname="HexrdConnectionsFull"}', exp_samples: []}
      - {eval_time: 30m, expr: 'count(ALERTS{alertname="HexrdConnectionsFull", alertstate="firing"})', exp_samples: [{value: 1}]}
  - name: throttling and evictions count only if they last
    interval: 1m
    input_series:
      - {series: 'hexrd_api_calls_total{job="lasting", answer="TOO_MANY_STREAMS"}', values: 0+1x30}
      - {series: 'hexrd_api_calls_total{job="brief", answer="RATE_LIMITED"}', values: 0x20 5000x10}
      - {series: 'hexrd_api_calls_total{job="denied", answer="DENIED"}', values: 0+100x30}
      - {series: 'hexrd_connections_evicted_total{job="lasting", pool="tenants"}', values: 0+1x30}
      - {series: 'hexrd_connections_evicted_total{job="brief", pool="tenants"}', values: 0x20 5000x10}
    promql_expr_test:
      - eval_time: 23m
        expr: 'count by (job) (ALERTS{alertname=~"HexrdCallersThrottled|HexrdConnectionsEvicted", alertstate="firing"})'
        exp_samples: [{labels: '{job="lasting"}', value: 2}]
  - name: a node that is behind needs room for the largest store, not for its own
    interval: 1m
    input_series:
      - {series: 'hexrd_store_bytes{job="hexrd", instance="a"}', values: 5368709120x20}
      - {series: 'hexrd_store_bytes{job="hexrd", instance="b"}', values: 1073741824x20}
      - {series: 'hexrd_disk_free_bytes{job="hexrd", instance="a"}', values: 6442450944x20}
      - {series: 'hexrd_disk_free_bytes{job="hexrd", instance="b"}', values: 6442450944x10 3221225472x10}
    alert_rule_test:
      - {eval_time: 10m, alertname: HexrdNoRoomForSnapshot}
      - eval_time: 20m
        alertname: HexrdNoRoomForSnapshot
        exp_alerts:
          - exp_labels: {severity: ticket, job: hexrd, instance: b}
            exp_annotations:
              summary: b needs 2.125GiB more free space to receive a snapshot.
              description: If the node falls far behind, it cannot catch up. Grow its disk. See "Disk size" in docs/plan.md.
  - name: 100 reads a second take 1.65 MB in five minutes
    interval: 5m
    input_series:
      - {series: 'hexrd_disk_free_bytes{job="hexrd", instance="15 days left"}', values: 7128000000-1650000x320}
      - {series: 'hexrd_disk_free_bytes{job="hexrd", instance="30 days left"}', values: 14256000000-1650000x320}
      - {series: 'hexrd_disk_free_bytes{job="hexrd", instance="compacts"}', values: 5000000000x280 4000000000x2 5000000000x40}
      - {series: 'hexrd_disk_free_bytes{job="hexrd", instance="new"}', values: _x280 9000000000 5000000000x40}
      - {series: 'hexrd_disk_free_bytes{job="hexrd", instance="gone"}', values: 7128000000-1650000x280}
    alert_rule_test:
      - {eval_time: 23h, alertname: HexrdDiskFullInTwoWeeks}
      - eval_time: 26h
        alertname: HexrdDiskFullInTwoWeeks
        exp_alerts:
          - exp_labels: {severity: ticket, job: hexrd, instance: 15 days left}
            exp_annotations:
              summary: The disk of 15 days left will be full within two weeks.
              description: Every read adds an audit row. Grow the disk, or archive the audit log and set audit_keep. See "Disk size" in docs/plan.md.
  - name: a disk is slow if it always is, or if it keeps stalling
    interval: 1m
    input_series:
      - {series: 'hexrd_raft_log_write_seconds_count{job="idle and slow"}', values: 0+2x10}
      - {series: 'hexrd_raft_log_write_seconds_sum{job="idle and slow"}', values: 0+8x10}
      - {series: 'hexrd_raft_log_write_seconds_count{job="stalls"}', values: 0+6006x10}
      - {series: 'hexrd_raft_log_write_seconds_sum{job="stalls"}', values: 0+30x10}
      - {series: 'hexrd_raft_log_write_seconds_bucket{job="stalls", le="0.256"}', values: 0+6000x10}
      - {series: 'hexrd_raft_log_write_seconds_count{job="busy"}', values: 0+30001x10}
      - {series: 'hexrd_raft_log_write_seconds_sum{job="busy"}', values: 0+55x10}
      - {series: 'hexrd_raft_log_write_seconds_bucket{job="busy", le="0.256"}', values: 0+30000x10}
    promql_expr_test:
      - eval_time: 6m
        expr: 'count by (job) (ALERTS{alertname="HexrdDiskSlow", alertstate="firing"})'
        exp_samples: [{labels: '{job="idle and slow"}', value: 1}, {labels: '{job="stalls"}', value: 1}]
  - name: slow and timed-out calls alert, but watches and one election do not
    interval: 1m
    input_series:
      - {series: 'hexrd_api_calls_total{job="stalled", method="/hexr.v1.Vault/Get", answer="OUTCOME_UNKNOWN"}', values: 0+20x10}
      - {series: 'hexrd_api_call_seconds_bucket{job="stalled", method="/hexr.v1.Vault/Get", le="2.048"}', values: 0x10}
      - {series: 'hexrd_api_call_seconds_bucket{job="stalled", method="/hexr.v1.Vault/Get", le="+Inf"}', values: 0+20x10}
      - {series: 'hexrd_api_calls_total{job="healthy", method="/hexr.v1.Vault/Get", answer="OK"}', values: 0+20x10}
      - {series: 'hexrd_api_calls_total{job="healthy", method="/hexr.v1.Vault/Get", answer="NO_LEADER"}', values: 0x4 50x5}
      - {series: 'hexrd_api_call_seconds_bucket{job="healthy", method="/hexr.v1.Vault/Watch", le="2.048"}', values: 0x10}
      - {series: 'hexrd_api_call_seconds_bucket{job="healthy", method="/hexr.v1.Vault/Watch", le="+Inf"}', values: 0+20x10}
    promql_expr_test:
      - eval_time: 6m
        expr: 'count by (job) (ALERTS{alertname=~"HexrdCalls.*", alertstate="firing"})'
        exp_samples: [{labels: '{job="stalled"}', value: 2}]
  - name: damage and failing snapshots
    interval: 1m
    input_series:
      - {series: 'hexrd_damaged{instance="damaged"}', values: 0x8 1x2}
      - {series: 'hexrd_damaged{instance="clean"}', values: 0x10}
      - {series: 'hexrd_snapshots_failing{instance="failing"}', values: 1x10}
      - {series: 'hexrd_snapshots_failing{instance="recovered"}', values: 1x7 0x3}
    promql_expr_test:
      - eval_time: 10m
        expr: 'count by (instance) (ALERTS{alertname=~"HexrdNodeDamaged|HexrdSnapshotsFail", alertstate="firing"})'
        exp_samples: [{labels: '{instance="damaged"}', value: 1}, {labels: '{instance="failing"}', value: 1}]
  - name: a node without a scrub in three days alerts, but one that is new, gone or has just restarted does not
    interval: 4m
    input_series:
      - {series: 'hexrd_last_scrub_seconds{instance="never"}', values: 0x1100}
      - {series: 'hexrd_last_scrub_seconds{instance="stuck"}', values: 60x1100}
      - {series: 'hexrd_last_scrub_seconds{instance="restarted"}', values: 0+240x1000 0x100}
      - {series: 'hexrd_last_scrub_seconds{instance="new"}', values: _x1000 0x100}
      - {series: 'hexrd_last_scrub_seconds{instance="gone"}', values: 60x500}
    promql_expr_test:
      - {eval_time: 71h, expr: 'ALERTS{alertname="HexrdScrubOld"}'}
      - eval_time: 73h
        expr: 'count by (instance) (ALERTS{alertname="HexrdScrubOld", alertstate="firing"})'
        exp_samples: [{labels: '{instance="never"}', value: 1}, {labels: '{instance="stuck"}', value: 1}]
  - name: an overloaded node pages, and blames no caller
    interval: 1m
    input_series:
      - {series: 'hexrd_api_calls_total{job="hexrd", instance="a", method="/hexr.v1.Vault/Get", answer="OK"}', values: "0+600x30"}
      - {series: 'hexrd_api_calls_total{job="hexrd", instance="a", method="/hexr.v1.Vault/Get", answer="OVERLOADED"}', values: "0+600x30"}
    alert_rule_test:
      - {eval_time: 25m, alertname: HexrdCallersThrottled}
      - eval_time: 10m
        alertname: HexrdCallsTimeOut
        exp_alerts:
          - exp_labels: {severity: page, job: hexrd}
            exp_annotations:
              summary: More than a tenth of the calls time out, or are refused by an overloaded node.
              description: "`hexrd status` names the nodes that are slow, behind or unreachable, or that have a backlog."
