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
