# promtool test rules deploy/monitoring/alerts.test.yaml
rule_files: [alerts.yaml]
tests:
  - name: the leader goes down and the other node is sealed; targets of other jobs raise nothing
    interval: 1m
    input_series:
      - { series: 'up{job="vault", instance="a"}', values: 1+0x5 0+0x15 }
      - { series: 'up{job="other", instance="c"}', values: 0+0x20 }
      - { series: 'lockstep_unsealed{job="vault", instance="a"}', values: 1+0x5 stale }
      - { series: 'lockstep_unsealed{job="vault", instance="b"}', values: 1+0x5 0+0x15 }
      - { series: 'lockstep_raft_is_leader{job="vault", instance="a"}', values: 1+0x5 stale }
      - { series: 'lockstep_raft_is_leader{job="vault", instance="b"}', values: 0+0x20 }
    promql_expr_test:
      - { expr: ALERTS, eval_time: 5m, exp_samples: [] }
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - { labels: '{alertname="LockstepDown", instance="a"}', value: 1 }
          - { labels: '{alertname="LockstepSealed", instance="b"}', value: 1 }
          - { labels: '{alertname="LockstepNoLeader"}', value: 1 }
  - name: one node cannot audit; a brief problem raises nothing
    interval: 1m
    input_series:
      - { series: 'lockstep_node_problem{instance="a", problem="audit-failing"}', values: 1+0x5 }
      - { series: 'lockstep_node_problem{instance="b", problem="catching-up"}', values: _x4 1 stale }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples:
          - { labels: '{alertname="LockstepNodeUnhealthy", instance="a"}', value: 1 }
  - name: one node cannot reload a certificate that expires in a day
    interval: 1m
    input_series:
      - { series: 'lockstep_tls_certificate_reload_failed{instance="a"}', values: 1+0x10 }
      - { series: 'lockstep_tls_certificate_reload_failed{instance="b"}', values: 1 0+0x9 }
      - { series: 'lockstep_tls_certificate_expiry_timestamp_seconds{instance="a"}', values: 86400+0x10 }
      - { series: 'lockstep_tls_certificate_expiry_timestamp_seconds{instance="b"}', values: 864000+0x10 }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing", alertname=~"LockstepCertificate.*"})
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="LockstepCertificateReloadFailed", instance="a"}', value: 1 }
          - { labels: '{alertname="LockstepCertificateExpiring", instance="a"}', value: 1 }
  - name: an old backlog of jobs persists across a change of leader; a short one of tokens raises nothing
    interval: 1m
    input_series:
      - { series: 'lockstep_expiry_backlog_age_seconds{job="vault", instance="a", kind="jobs"}', values: 400+60x3 stale }
      - { series: 'lockstep_expiry_backlog_age_seconds{job="vault", instance="b", kind="jobs"}', values: _x4 640+60x3 }
      - { series: 'lockstep_expiry_backlog_age_seconds{job="vault", instance="b", kind="tokens"}', values: _x4 900 0+0x2 }
    promql_expr_test:
      - expr: count by (alertname, kind) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - { labels: '{alertname="LockstepExpiryBacklog", kind="jobs"}', value: 1 }
  - name: paused leases raise an alert unless an operator resumes them soon
    interval: 1m
    input_series:
      - { series: 'lockstep_leases_paused{job="vault", instance="a"}', values: 1+0x16 }
      - { series: 'lockstep_leases_paused{job="other", instance="b"}', values: 1+0x9 0+0x6 }
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 16m
        exp_samples:
          - { labels: '{alertname="LockstepLeasesPaused", job="vault"}', value: 1 }
  - name: a new containment and an unfinished one raise alerts, but an old one does not
    interval: 1m
    input_series:
      - { series: 'lockstep_containments{job="new", instance="a", state="contained"}', values: 0+0x9 1+0x6 }
      - { series: 'lockstep_containments{job="old", instance="b", state="contained"}', values: 1+0x16 }
      - { series: 'lockstep_containments{job="stuck", instance="c", state="ending"}', values: 1+0x16 }
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 16m
        exp_samples:
          - { labels: '{alertname="LockstepPrincipalContained", job="new"}', value: 1 }
          - { labels: '{alertname="LockstepContainmentUnfinished", job="stuck"}', value: 1 }
  - name: a wrong cluster time pages, and so do most clocks, but not one
    interval: 1m
    input_series:
      - { series: 'lockstep_cluster_time_seconds{job="ahead", instance="a"}', values: 32400+60x3 }
      - { series: 'lockstep_cluster_time_seconds{job="stepped", instance="b"}', values: 0+60x3 }
      - { series: 'lockstep_cluster_time_lead_seconds{job="stepped", instance="b"}', values: -32400+0x3 }
      - { series: 'lockstep_cluster_time_lead_seconds{job="one", instance="c"}', values: -32400+0x3 }
      - { series: 'lockstep_cluster_time_lead_seconds{job="one", instance="d"}', values: 0+0x3 }
      - { series: 'lockstep_cluster_time_lead_seconds{job="one", instance="e"}', values: 0+0x3 }
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples:
          - { labels: '{alertname="LockstepClusterTimeWrong", job="ahead"}', value: 1 }
          - { labels: '{alertname="LockstepClocksDisagreeWithCluster", job="stepped"}', value: 1 }
  - name: sustained shedding raises an alert; a burst does not
    interval: 30s
    input_series:
      - { series: 'lockstep_requests_shed_total{instance="a"}', values: 0+50x14 }
      - { series: 'lockstep_connections_shed_total{instance="a"}', values: 0+0x14 }
      - { series: 'lockstep_requests_shed_total{instance="b"}', values: 0 900+0x13 }
      - { series: 'lockstep_connections_shed_total{instance="b"}', values: 0+0x14 }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 7m
        exp_samples:
          - { labels: '{alertname="LockstepOverloaded", instance="a"}', value: 1 }
  - name: slow audit writes raise an alert; a busy node, an idle one and a single stall do not
    interval: 1m
    input_series:
      - { series: 'lockstep_audit_writes_total{instance="slow"}', values: 0+10x12 }
      - { series: 'lockstep_audit_write_seconds_total{instance="slow"}', values: 0+8x12 }
      - { series: 'lockstep_audit_writes_total{instance="busy"}', values: 0+100000x12 }
      - { series: 'lockstep_audit_write_seconds_total{instance="busy"}', values: 0+500x12 }
      - { series: 'lockstep_audit_writes_total{instance="idle"}', values: 2+0x12 }
      - { series: 'lockstep_audit_write_seconds_total{instance="idle"}', values: 1+0x12 }
      - { series: 'lockstep_audit_writes_total{instance="stalled"}', values: 0 2+0x11 }
      - { series: 'lockstep_audit_write_seconds_total{instance="stalled"}', values: 0 4+0x11 }
    promql_expr_test:
      - expr: count by (alertname, instance) (count_over_time(ALERTS{alertstate="firing"}[12m]))
        eval_time: 12m
        exp_samples:
          - { labels: '{alertname="LockstepAuditSlow", instance="slow"}', value: 1 }
  - name: a limit that is set and removed repeatedly raises an alert; a brief one does not
    interval: 30s
    input_series:
      - { series: 'lockstep_issuance_limits{job="vault"}', values: 1 0 1 0 1 0 1 0 1 0 1 0 1 }
      - { series: 'lockstep_issuance_limits{job="other"}', values: 1 1 1 0+0x9 }
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - { labels: '{alertname="LockstepIssuanceLimited", job="vault"}', value: 1 }
  - name: a lack of failure tolerance persists across a change of leader; a short restart raises nothing
    interval: 1m
    input_series:
      - { series: 'lockstep_autopilot_failure_tolerance{job="vault", instance="a"}', values: 0 0 0 NaN NaN NaN NaN }
      - { series: 'lockstep_autopilot_failure_tolerance{job="vault", instance="b"}', values: NaN NaN NaN 0 0 0 0 }
      - { series: 'lockstep_autopilot_failure_tolerance{job="other", instance="c"}', values: 1 1 1 1 0 0 0 }
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - { labels: '{alertname="LockstepNoFailureTolerance", job="vault"}', value: 1 }
  - name: a standby that is cut off, sealed, degraded, lagging or missing raises alerts; a healthy one does not
    interval: 1m
    input_series:
      - { series: 'lockstep_region_primary{job="healthy", region="a"}', values: 1+0x61 }
      - { series: 'lockstep_region_standby{job="healthy", region="a"}', values: 0+0x61 }
      - { series: 'lockstep_region_members{job="healthy", region="a"}', values: 3+0x61 }
      - { series: 'lockstep_region_reachable_members{job="healthy", region="a"}', values: 2+0x61 }
      - { series: 'lockstep_region_sealed_members{job="healthy", region="a"}', values: 0+0x61 }
      - { series: 'lockstep_region_switch_pending{job="healthy", region="a"}', values: 0+0x61 }
      - { series: 'lockstep_region_primary{job="healthy", region="b"}', values: 0+0x61 }
      - { series: 'lockstep_region_standby{job="healthy", region="b"}', values: 1+0x61 }
      - { series: 'lockstep_region_members{job="healthy", region="b"}', values: 3+0x61 }
      - { series: 'lockstep_region_reachable_members{job="healthy", region="b"}', values: 3+0x61 }
      - { series: 'lockstep_region_sealed_members{job="healthy", region="b"}', values: 0+0x61 }
      - { series: 'lockstep_region_lag_seconds{job="healthy", region="b"}', values: 1+0x61 }
      - { series: 'lockstep_region_standby{job="cut", region="b"}', values: 1+0x61 }
      - { series: 'lockstep_region_members{job="cut", region="b"}', values: 3+0x61 }
      - { series: 'lockstep_region_reachable_members{job="cut", region="b"}', values: 0+0x61 }
      - { series: 'lockstep_region_sealed_members{job="cut", region="b"}', values: 0+0x61 }
      - { series: 'lockstep_region_lag_seconds{job="cut", region="b"}', values: 600+0x61 }
      - { series: 'lockstep_region_switch_pending{job="cut", region="b"}', values: 1+0x61 }
      - { series: 'lockstep_region_standby{job="sealed", region="b"}', values: 1+0x61 }
      - { series: 'lockstep_region_members{job="sealed", region="b"}', values: 3+0x61 }
      - { series: 'lockstep_region_reachable_members{job="sealed", region="b"}', values: 3+0x61 }
      - { series: 'lockstep_region_sealed_members{job="sealed", region="b"}', values: 2+0x61 }
      - { series: 'lockstep_region_standby{job="degraded", region="b"}', values: 1+0x61 }
      - { series: 'lockstep_region_members{job="degraded", region="b"}', values: 3+0x61 }
      - { series: 'lockstep_region_reachable_members{job="degraded", region="b"}', values: 2+0x61 }
      - { series: 'lockstep_region_sealed_members{job="degraded", region="b"}', values: 0+0x61 }
      - { series: 'lockstep_region_primary{job="promoted", region="b"}', values: 1+0x61 }
      - { series: 'lockstep_region_standby{job="promoted", region="b"}', values: 0+0x61 }
      - { series: 'lockstep_region_primary{job="voting", region="a"}', values: 0+0x61 }
      - { series: 'lockstep_region_standby{job="voting", region="a"}', values: 0+0x61 }
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 61m
        exp_samples:
          - { labels: '{alertname="LockstepStandbyUnavailable", job="cut"}', value: 1 }
          - { labels: '{alertname="LockstepStandbyDegraded", job="cut"}', value: 1 }
          - { labels: '{alertname="LockstepStandbyLagging", job="cut"}', value: 1 }
          - { labels: '{alertname="LockstepRegionSwitchStuck", job="cut"}', value: 1 }
          - { labels: '{alertname="LockstepStandbyUnavailable", job="sealed"}', value: 1 }
          - { labels: '{alertname="LockstepStandbyDegraded", job="sealed"}', value: 1 }
          - { labels: '{alertname="LockstepStandbyDegraded", job="degraded"}', value: 1 }
          - { labels: '{alertname="LockstepNoStandby", job="promoted"}', value: 1 }
  - name: 1.5 GiB of free space is too little for 2 GiB of state, and enough for a small state
    interval: 1m
    input_series:
      - { series: 'lockstep_disk_free_bytes{instance="large"}', values: 1610612736+0x6 }
      - { series: 'lockstep_disk_warn_bytes{instance="large"}', values: 2952790016+0x6 }
      - { series: 'lockstep_disk_free_bytes{instance="small"}', values: 1610612736+0x6 }
      - { series: 'lockstep_disk_warn_bytes{instance="small"}', values: 1073741824+0x6 }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - { labels: '{alertname="LockstepDiskSpaceLow", instance="large"}', value: 1 }
  - name: a blocked or overdue CA rotation, a missing signature and a stale bundle raise alerts; a prepared successor does not
    interval: 1m
    input_series:
      - { series: 'lockstep_mount_conditions{job="a", condition="rotation-blocked"}', values: 1+0x61 }
      - { series: 'lockstep_mount_conditions{job="b", condition="awaiting-signature"}', values: 1+0x61 }
      - { series: 'lockstep_pki_rotations{job="c", state="prepared"}', values: 1+0x61 }
      - { series: 'lockstep_pki_rotations{job="d", state="overdue"}', values: 0+0x61 }
      - { series: 'lockstep_spiffe_rotations{job="d", state="overdue"}', values: 1+0x61 }
      - { series: 'lockstep_mount_conditions{job="e", condition="bundle-refresh-failed"}', values: 1+0x61 }
      - { series: 'lockstep_mount_conditions{job="f", condition="ca-not-replicated"}', values: 1+0x61 }
      - { series: 'lockstep_mount_conditions{job="g", condition="awaiting-standby"}', values: 1+0x61 }
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 61m
        exp_samples:
          - { labels: '{alertname="LockstepCaRotationBlocked", job="a"}', value: 1 }
          - { labels: '{alertname="LockstepCaAwaitsSignature", job="b"}', value: 1 }
          - { labels: '{alertname="LockstepCaRotationBlocked", job="d"}', value: 1 }
          - { labels: '{alertname="LockstepBundleRefreshFailing", job="e"}', value: 1 }
          - { labels: '{alertname="LockstepCaNotReplicated", job="f"}', value: 1 }
          - { labels: '{alertname="LockstepRotationAwaitsStandby", job="g"}', value: 1 }
  - name: a missing external key and an outage of the HSM raise alerts; a short outage does not
    interval: 1m
    input_series:
      - { series: 'lockstep_mount_conditions{job="a", condition="awaiting-key"}', values: 1+0x61 }
      - { series: 'lockstep_mount_conditions{job="b", condition="external-key-failing"}', values: 1+0x61 }
      - { series: 'lockstep_mount_conditions{job="c", condition="outage-budget-low"}', values: 0+0x54 1+0x6 }
      - { series: 'lockstep_mount_conditions{job="d", condition="external-key-failing"}', values: 0+0x54 1+0x6 }
    promql_expr_test:
      - expr: count by (alertname, job, severity) (ALERTS{alertstate="firing"})
        eval_time: 61m
        exp_samples:
          - { labels: '{alertname="LockstepCaAwaitsKey", job="a", severity="ticket"}', value: 1 }
          - { labels: '{alertname="LockstepExternalKeyFailing", job="b", severity="ticket"}', value: 1 }
          - { labels: '{alertname="LockstepOutageBudgetLow", job="c", severity="page"}', value: 1 }
  - name: an overdue public certificate raises an alert; a short outage of its CA does not
    interval: 1m
    input_series:
      - { series: 'lockstep_mount_conditions{job="a", condition="renewal-overdue"}', values: 1+0x61 }
      - { series: 'lockstep_mount_conditions{job="b", condition="renewal-overdue"}', values: 0+0x30 1+0x30 }
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 61m
        exp_samples:
          - { labels: '{alertname="LockstepCertificateRenewalOverdue", job="a"}', value: 1 }
  - name: a failed plugin raises an alert; a stopped one does not
    interval: 1m
    input_series:
      - { series: 'lockstep_plugin_mounts{job="a", state="failed"}', values: 1+0x10 }
      - { series: 'lockstep_plugin_mounts{job="b", state="stopped"}', values: 1+0x10 }
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="LockstepPluginFailed", job="a"}', value: 1 }
  - name: an overdue secret raises an alert; one that is due soon does not
    interval: 1m
    input_series:
      - { series: 'lockstep_secret_rotations{job="a", state="overdue"}', values: 1+0x20 }
      - { series: 'lockstep_secret_rotations{job="b", state="overdue"}', values: 0+0x20 }
      - { series: 'lockstep_secret_rotations{job="b", state="due-soon"}', values: 1+0x20 }
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="LockstepSecretRotationOverdue", job="a"}', value: 1 }
  - name: a failing or unchecked service raises an alert; a warning or a short failure does not
    interval: 1m
    input_series:
      - { series: 'lockstep_services{job="a", result="failed"}', values: 1+0x20 }
      - { series: 'lockstep_services{job="b", result="unchecked"}', values: 1+0x20 }
      - { series: 'lockstep_services{job="c", result="warning"}', values: 1+0x20 }
      - { series: 'lockstep_services{job="c", result="failed"}', values: 0+0x14 1+0x5 }
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="LockstepServiceFailing", job="a"}', value: 1 }
          - { labels: '{alertname="LockstepServiceFailing", job="b"}', value: 1 }
  - name: a missed backup raises an alert; a recent one counts even if its node is gone
    interval: 5m
    # The test's clock starts at 0, so earlier saves have negative times. -90000 is 25 hours earlier.
    input_series:
      - { series: 'lockstep_snapshot_last_save_timestamp_seconds{job="missed", instance="a"}', values: -90000+0x30 }
      - { series: 'lockstep_snapshot_last_save_timestamp_seconds{job="saved", instance="b"}', values: -900000+0x30 }
      - { series: 'lockstep_snapshot_last_save_timestamp_seconds{job="saved", instance="c"}', values: -3600 stale }
    promql_expr_test:
      - { expr: ALERTS, eval_time: 55m, exp_samples: [] }
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 130m
        exp_samples:
          - { labels: '{alertname="LockstepSnapshotOverdue", job="missed"}', value: 1 }
