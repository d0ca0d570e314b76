rule_files: [../../../examples/scheduled/alerts.yml]
evaluation_interval: 5m
tests:
  - name: each alert fires for its own host, and none for a passing or expected state
    interval: 5m
    input_series:
      - { series: 'deploy_ssh_status_timestamp_seconds', values: 0+300x2400 }
      - { series: 'deploy_ssh_node_state{node="broken",state="broken"}', values: 1+0x24 }
      - { series: 'deploy_ssh_node_up{node="broken"}', values: 1+0x24 }
      - { series: 'deploy_ssh_node_state{node="hiccup",state="restarting"}', values: _x21 1 1 1 }
      - { series: 'deploy_ssh_node_up{node="down"}', values: 0+0x24 }
      - { series: 'deploy_ssh_node_state{node="laptop",state="skipped"}', values: 1+0x24 }
      - { series: 'deploy_ssh_node_up{node="laptop"}', values: 0+0x24 }
      - { series: 'deploy_ssh_node_state{node="typo",state="eval-failed"}', values: 1+0x24 }
      - { series: 'deploy_ssh_node_outdated{node="behind"}', values: 1+0x100 _x6 1+0x2300 }
      - { series: 'deploy_ssh_node_outdated{node="nightly"}', values: 1+0x300 0+0x2100 }
      - { series: 'deploy_ssh_node_reboot_required{node="ops"}', values: 1+0x1000 _x6 1+0x1400 }
      - { series: 'deploy_ssh_node_reboot_required{node="weekly"}', values: 1+0x2016 0+0x400 }
    promql_expr_test:
      - expr: &firing count by (alertname, node) (ALERTS{alertstate="firing"})
        eval_time: 115m
        exp_samples:
          - { labels: '{alertname="HostBroken",node="broken"}', value: 1 }
          - { labels: '{alertname="HostUnreachable",node="down"}', value: 1 }
          - { labels: '{alertname="HostNotChecked",node="typo"}', value: 1 }
      - expr: *firing
        eval_time: 25h
      - expr: *firing
        eval_time: 29h
        exp_samples:
          - { labels: '{alertname="HostBehind",node="behind"}', value: 1 }
      - expr: *firing
        eval_time: 8d1h
        exp_samples:
          - { labels: '{alertname="HostBehind",node="behind"}', value: 1 }
          - { labels: '{alertname="RebootOverdue",node="ops"}', value: 1 }
  - name: the timer dies, and later the exporter
    interval: 5m
    input_series:
      - { series: 'deploy_ssh_status_timestamp_seconds', values: 0+0x24 }
    promql_expr_test:
      - { expr: *firing, eval_time: 1h }
      - { expr: *firing, eval_time: 2h, exp_samples: [{ labels: '{alertname="FleetStatusStale"}', value: 1 }] }
      - { expr: *firing, eval_time: 4h, exp_samples: [{ labels: '{alertname="FleetStatusStale"}', value: 1 }] }
