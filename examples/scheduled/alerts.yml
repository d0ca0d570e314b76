groups:
  - name: fleet
    rules:
      - alert: HostBroken
        expr: max without (state) (deploy_ssh_node_state{state=~"broken|restarting"})
        for: 20m
        annotations:
          summary: "{{ $labels.node }} is broken; see deploy-ssh status {{ $labels.node }}"

      # An optional node that is offline has the state "skipped".
      - alert: HostUnreachable
        expr: deploy_ssh_node_up == 0 unless ignoring (state) deploy_ssh_node_state{state="skipped"}
        for: 20m
        annotations:
          summary: "deploy-ssh can't read {{ $labels.node }}"

      - alert: HostNotChecked
        expr: max without (state) (deploy_ssh_node_state) unless deploy_ssh_node_up
        for: 1h
        annotations:
          summary: "{{ $labels.node }} is not monitored, because its configuration has an error"

      - alert: HostSecretsNotChecked
        expr: max without (state) (deploy_ssh_node_state{state="unchecked"})
        for: 1h
        annotations:
          summary: "The secrets of {{ $labels.node }} are not monitored, because one can't be read"

      # With last_over_time, a few missed readings don't restart the wait.
      - alert: HostBehind
        expr: last_over_time(deploy_ssh_node_outdated[6h]) == 1
        for: 28h
        annotations:
          summary: "{{ $labels.node }} has missed a nightly deploy"

      - alert: RebootOverdue
        expr: last_over_time(deploy_ssh_node_reboot_required[6h]) == 1
        for: 8d
        annotations:
          summary: "{{ $labels.node }} has needed a reboot for more than a week"

      - alert: FleetStatusStale
        expr: time() - deploy_ssh_status_timestamp_seconds > 3600 or absent(deploy_ssh_status_timestamp_seconds)
        for: 20m
        annotations:
          summary: "The hosts are not being read; see journalctl -u fleet-metrics"
