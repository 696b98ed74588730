# Alerts over each node's /metrics. `severity: page` wakes somebody, `severity: look` waits for the day.
# Every summary says what is wrong, every description what to do first. Thresholds are proposals.
groups:
  - name: hearth-page
    rules:
      - alert: HearthNoMajority
        expr: max by (group) (hearth_has_majority) == 0
        for: 30s
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.group }}: most nodes are away; no event and no alarm can come in"
          description: "First run `hearth status` with the addresses of all nodes. Start those that are down, or mend the network between them."

      - alert: HearthWritesRefused
        expr: max by (group) (hearth_takes_writes) == 0 and max by (group) (hearth_has_majority) == 1
        for: 30s
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.group }}: events are refused; the disks are full or hang"
          description: "First run `hearth status`: it says whether hazards still come in, and names the nodes. Free disk space there."

      # What answered within the last day counts as a district.
      - alert: HearthSilent
        expr: count by (group) (count_over_time(hearth_has_majority[1d])) unless count by (group) (hearth_has_majority)
        for: 2m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.group }}: no node answers Prometheus"
          description: "First open the cockpit or run `hearth status`. If the nodes are well, the way from Prometheus to port 7403 is closed; else start them."

      - alert: HearthNobodyIsTold
        expr: min by (group) (hearth_notices_go{where="out"}) == 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.group }}: cases open, and nobody is told of them"
          description: "First call the people on duty and keep the cockpit open. Then set `outbox.webhook` on every node, or, after a restore, run `hearth cluster release-notices`."

      - alert: HearthNoticesLost
        expr: max by (group, state) (increase(hearth_notices_settled_total{state=~"dead|refused"}[15m])) > 0
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.group }}: notices reached nobody ({{ $labels.state }})"
          description: "First run `hearth alert notices` and call those whom it names. Then look at the receiver of the webhook."

      - alert: HearthNoticesWait
        expr: max by (group) (hearth_notices_oldest_seconds) > 120
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.group }}: a notice has waited for {{ $value | humanizeDuration }}"
          description: "First run `hearth alert notices` and call those whom it names. The receiver of the webhook does not answer, or refuses: its log says why."

      - alert: HearthBrokerAway
        expr: max by (group, broker) (hearth_mqtt_connected) == 0
        for: 2m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.group }}: no event comes from the broker {{ $labels.broker }}"
          description: "First see whether the broker runs. The leader's log says why it is not connected, and what to do."

      # A district that had thousands the day before is never without one for so long.
      - alert: HearthNoEvents
        expr: >-
          max by (group) (increase(hearth_events_total[30m])) == 0
          and min by (group) (delta(hearth_events[1d] offset 30m)) > 10000
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.group }}: no event has come in for half an hour"
          description: "First see whether gateways and brokers reach the nodes: no alarm does, either. `hearth events dead-letters` lists what came and could not be taken."

      - alert: HearthLogAhead
        expr: min by (group) (hearth_log_ahead_seconds) > 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.group }}: the log's time is {{ $value | humanizeDuration }} ahead of the clocks; timers stand still"
          description: "First set the clocks right, and finish an upgrade that is under way. The leader then sets the log's time back: docs/concepts/event-time.md."

      - alert: HearthLogSetBack
        expr: time() - max by (group) (hearth_log_set_back_timestamp_seconds > 0) < 3600
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.group }}: the log's time was ahead of the clocks, and was set back"
          description: "First mend the time service. Then check what happened meanwhile: docs/concepts/event-time.md."

      - alert: HearthWarehouseStuck
        expr: hearth_warehouse_left_seconds and hearth_warehouse_stuck_seconds > 60
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.group }}: the warehouse of {{ $labels.instance }} is stuck; in {{ $value | humanizeDuration }} the node takes no more alarms"
          description: "First check its disk (`iostat -x`) and its log, then restart the node. SQL answers with old data meanwhile."

  - name: hearth-look
    rules:
      - alert: HearthNodeDown
        expr: max by (group) (hearth_peers_down) > 0
        for: 5m
        labels: { severity: look }
        annotations:
          summary: "{{ $labels.group }}: a node is away; one more may end the majority"
          description: "First run `hearth status`, which names it, and start it. If its disk is lost, start it all the same: it begins anew from the others."

      - alert: HearthDiskLow
        expr: hearth_disk_free_bytes - hearth_disk_reserve_bytes < 0.2 * hearth_disk_size_bytes
        for: 5m
        labels: { severity: look }
        annotations:
          summary: "{{ $labels.group }}: less than a fifth of the disk of {{ $labels.instance }} is left"
          description: "First look at the other nodes: equal disks fill together. Enlarge the disks, delete `*.damaged-*`, or move closed months to the lake."

      - alert: HearthNodeDiffers
        expr: max by (group) (hearth_diverged_nodes) > 0 or max by (group) (hearth_quarantined) > 0
        labels: { severity: look }
        annotations:
          summary: "{{ $labels.group }}: a node holds another state than most and answers nobody"
          description: "First run `hearth status`, which names it. Start it with `--rebuild`, and have its memory and disk tested."

      - alert: HearthWarehouseDamaged
        expr: hearth_warehouse_damaged > 0 or hearth_warehouse_damaged_copies > 0
        labels: { severity: look }
        annotations:
          summary: "{{ $labels.group }}: {{ $labels.instance }} has found a damaged block in its warehouse"
          description: "First run `hearth doctor`, which says whether the file was rebuilt. Have the disk tested."

      - alert: HearthNodeBehind
        expr: hearth_committed_index - hearth_applied_index > 1000
        for: 1m
        labels: { severity: look }
        annotations:
          summary: "{{ $labels.group }}: {{ $labels.instance }} is {{ $value }} entries behind"
          description: "First look at its processor and its disk."

      - alert: HearthWarehouseBehind
        expr: hearth_backlog_bytes > 256 * 1024 * 1024
        for: 10m
        labels: { severity: look }
        annotations:
          summary: "{{ $labels.group }}: SQL answers of {{ $labels.instance }} are old: {{ $value | humanize1024 }}B wait for its disk"
          description: "First end heavy queries. If it stays so, the node needs a faster disk. Past 4 GiB everything waits."

      - alert: HearthElections
        # One is what a node that was restarted leaves behind.
        expr: max by (group) (delta(hearth_term[1h])) > 1.5
        labels: { severity: look }
        annotations:
          summary: "{{ $labels.group }}: {{ $value | printf \"%.0f\" }} elections within an hour"
          description: "First see whether somebody restarted nodes. If not, heartbeats come too late: look at network, disk and processor."

      - alert: HearthClockOff
        expr: hearth_clock_off_microseconds > 0
        for: 1m
        labels: { severity: look }
        annotations:
          summary: "{{ $labels.group }}: the clock of {{ $labels.instance }} is wrong by more than 2 s"
          description: "First start the time service of that machine (`timedatectl`). If all nodes are named, their clocks have stepped together: docs/concepts/event-time.md."

      - alert: HearthRefusedEvents
        # A door has no series before its first letter.
        expr: >-
          max by (group, door) (hearth_dead_letters_total)
          > (max by (group, door) (hearth_dead_letters_total offset 15m) or max by (group, door) (hearth_dead_letters_total) * 0)
        labels: { severity: look }
        annotations:
          summary: "{{ $labels.group }}: what comes in by {{ $labels.door }} cannot be taken"
          description: "First run `hearth events dead-letters`: each letter says why."

      - alert: HearthFeedStale
        expr: max by (group, feed) (hearth_feed_stale) == 1
        for: 5m
        labels: { severity: look }
        annotations:
          summary: "{{ $labels.group }}: the feed {{ $labels.feed }} has sent nothing for longer than it declares"
          description: "First run `hearth feed show {{ $labels.feed }}`, then ask the department."

      # The first session with a broker is new to it, and no loss.
      - alert: HearthBrokerForgot
        expr: >-
          sum by (group, broker) (increase(hearth_mqtt_new_sessions_total[15m])) > 0
          and max by (group, broker) (max_over_time(hearth_mqtt_connected[1d] offset 15m)) == 1
        labels: { severity: look }
        annotations:
          summary: "{{ $labels.group }}: the broker {{ $labels.broker }} forgot hearth's session, and what waited in it"
          description: "First let gateways that keep a journal send the last hours again; repeats do no harm. Then have the broker save its sessions: docs/how-to/connect-mqtt.md."

      - alert: HearthSourceFailing
        expr: max by (group, source) (hearth_source_failing) == 1
        for: 2m
        labels: { severity: look }
        annotations:
          summary: "{{ $labels.group }}: the source {{ $labels.source }} fails"
          description: "First run `hearth status`, which shows the error."

      - alert: HearthPortFull
        expr: sum by (group, port) (increase(hearth_connections_refused_total[5m])) > 0
        labels: { severity: look }
        annotations:
          summary: "{{ $labels.group }}: the port {{ $labels.port }} refuses connections"
          description: "First find the client that opens connections and does not close them (`ss -tn`)."

      - alert: HearthLakeInTrouble
        expr: hearth_lake_troubles > 0
        for: 10m
        labels: { severity: look }
        annotations:
          summary: "{{ $labels.group }}: {{ $labels.instance }} cannot make, find or upload files of sealed months"
          description: "First run `hearth lake verify`: it names them, and says why."

      - alert: HearthModelAway
        expr: hearth_model_ready == 0 and on (group, model, version, instance) hearth_model_state{state="active"} == 1
        for: 5m
        labels: { severity: look }
        annotations:
          summary: "{{ $labels.group }}: {{ $labels.instance }} cannot answer with {{ $labels.model }} {{ $labels.version }}"
          description: "First run `hearth model show {{ $labels.model }}`: it says why."

      - alert: HearthModelDrift
        expr: max by (group, model, version, feature) (hearth_model_drift_psi) > 0.25
        for: 1h
        labels: { severity: look }
        annotations:
          summary: "{{ $labels.group }}: {{ $labels.model }} scores other people than it learnt from ({{ $labels.feature }})"
          description: "First see whether a department's data changed: `hearth feed list`. If the people did, train anew: docs/concepts/model-monitoring.md."

      - alert: HearthDiskFilling
        expr: hearth_disk_full_timestamp_seconds - time() < 30 * 86400
        for: 10m
        labels: { severity: look }
        annotations:
          summary: "{{ $labels.group }}: the disk of {{ $labels.instance }} will be full in {{ $value | humanizeDuration }}"
          description: "First run `hearth doctor`, which gives the day for each node. Enlarge the disks, or move closed months to the lake."

      - alert: HearthFlushSlow
        expr: histogram_quantile(0.99, sum by (group, instance, le) (rate(hearth_log_flush_seconds_bucket[10m]))) > 0.5
        for: 10m
        labels: { severity: look }
        annotations:
          summary: "{{ $labels.group }}: the slowest flushes of {{ $labels.instance }} take {{ $value | humanizeDuration }}"
          description: "First check its disk with `iostat -x`. The log needs an SSD of its own."

      - alert: HearthFlushHangs
        expr: hearth_log_flush_pending_seconds > 2
        for: 1m
        labels: { severity: look }
        annotations:
          summary: "{{ $labels.group }}: a flush of {{ $labels.instance }} has hung for {{ $value | humanizeDuration }}"
          description: "First read the kernel's log of that machine. Its disk may be failing."

      - alert: HearthMemoryLow
        expr: hearth_memory_resident_bytes > 0.9 * hearth_memory_limit_bytes
        for: 10m
        labels: { severity: look }
        annotations:
          summary: "{{ $labels.group }}: {{ $labels.instance }} is running out of memory"
          description: "First stop other programs there, or lower `limits.warehouse_mib`. Then add memory."

      - alert: HearthDescriptorsLow
        expr: hearth_descriptors_open > 0.9 * hearth_descriptors_limit
        for: 5m
        labels: { severity: look }
        annotations:
          summary: "{{ $labels.group }}: {{ $labels.instance }} is running out of file descriptors"
          description: "First look for a client that leaves connections open (`ss -tn`). If there is none, raise `LimitNOFILE`."

      - alert: HearthScoringBehind
        expr: hearth_scorer_lag_seconds >= 5
        for: 5m
        labels: { severity: look }
        annotations:
          summary: "{{ $labels.group }}: the scores of {{ $labels.model }} are behind the events"
          description: "First check the leader's processors. Then add cores, or switch a model off with `hearth model kill`."

      - alert: HearthCallsFail
        expr: >-
          sum by (group, call) (rate(hearth_calls_total{call!~"unknown|GET /readyz",status=~"Unknown|Internal|Unavailable|DataLoss|DeadlineExceeded|ResourceExhausted|429|500|503|504"}[10m]))
          / sum by (group, call) (rate(hearth_calls_total[10m])) > 0.05
        for: 15m
        labels: { severity: look }
        annotations:
          summary: "{{ $labels.group }}: {{ $value | humanizePercentage }} of the calls {{ $labels.call }} fail"
          description: "First run `hearth doctor`. The callers' errors name the cause."

      - alert: HearthScoresSlow
        expr: histogram_quantile(0.99, sum by (group, le) (rate(hearth_event_to_score_seconds_bucket[10m]))) > 2.5
        for: 15m
        labels: { severity: look }
        annotations:
          summary: "{{ $labels.group }}: the slowest scores come {{ $value | humanizeDuration }} after their events"
          description: "First look at the leader's processors, and at models that were activated lately."

      - alert: HearthNoticesSlow
        expr: histogram_quantile(0.99, sum by (group, le) (rate(hearth_event_to_notice_seconds_bucket[10m]))) > 10
        for: 10m
        labels: { severity: look }
        annotations:
          summary: "{{ $labels.group }}: the slowest notices arrive {{ $value | humanizeDuration }} after their events"
          description: "First run `hearth doctor`, which names a failing channel. Then check the response time of its receiver."

      - alert: HearthNoBackups
        expr: min by (group) (hearth_backup_configured) == 0
        for: 1h
        labels: { severity: look }
        annotations:
          summary: "{{ $labels.group }}: a node has no destination for backups"
          description: "First set `backup.dir` or `backup.bucket` on every node: docs/how-to/back-up-and-restore.md."

      - alert: HearthBackupLate
        expr: max by (group, task) (time() - hearth_backup_success_timestamp_seconds - hearth_backup_late_after_seconds) > 0
        for: 30m
        labels: { severity: look }
        annotations:
          summary: "{{ $labels.group }}: the backup task {{ $labels.task }} is late"
          description: "First run `hearth doctor`, and check that the destination is reachable and has space."

      - alert: HearthBackupFails
        expr: max by (group, task) (hearth_backup_failing) == 1
        for: 5m
        labels: { severity: look }
        annotations:
          summary: "{{ $labels.group }}: the backup task {{ $labels.task }} fails"
          description: "First run `hearth doctor`, which shows the error."

      - alert: HearthCertificateExpires
        expr: min by (group, certificate) (hearth_certificate_expiry_timestamp_seconds) - time() < 30 * 86400
        labels: { severity: look }
        annotations:
          summary: "{{ $labels.group }}: the {{ $labels.certificate }} certificate expires in {{ $value | humanizeDuration }}"
          description: "First run `hearth doctor`, which names the nodes and says how to renew it."

      - alert: HearthTokenExpires
        expr: min by (group, token) (hearth_token_expiry_timestamp_seconds) - time() < 14 * 86400
        labels: { severity: look }
        annotations:
          summary: "{{ $labels.group }}: the token {{ $labels.token }} expires in {{ $value | humanizeDuration }}"
          description: "First find its account with `hearth account tokens`. Issue a new token, and revoke this one with `hearth account end`."

      - alert: HearthVersionsDiffer
        expr: count by (group) (count by (group, version, commit) (hearth_build_info)) > 1
        for: 1h
        labels: { severity: look }
        annotations:
          summary: "{{ $labels.group }}: the nodes run different programs"
          description: "First run `hearth doctor`, which lists them, and complete the upgrade."
