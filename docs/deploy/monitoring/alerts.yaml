# Alert rules for Prometheus. The name of the scrape job must begin with autoglm, and each cluster needs its own job.
# Thresholds are a start: adapt them to your load. ../runbook.md has an entry for each alert.
groups:
  - name: autoglm-nodes
    rules:
      - alert: AutoglmNodeDown
        expr: 'up{job=~"autoglm.*"} == 0'
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'Node {{ $labels.instance }} does not answer'
          description: 'Prometheus cannot read the metrics of node {{ $labels.instance }}. With three nodes, the others continue.'
          runbook_url: https://github.com/open-autoglm/autoglm/blob/main/docs/deploy/runbook.md#autoglmnodedown
      # The first part finds a job that has lost its targets in the last day, the second one that no
      # job has any. With several clusters, add `or absent(up{job="NAME"})` for each of their jobs.
      - alert: AutoglmNoTargets
        expr: >-
          (group by (job) (last_over_time(up{job=~"autoglm.*"}[1d])) unless group by (job) (up{job=~"autoglm.*"}))
          or on () label_replace(absent(up{job=~"autoglm.*"}), "job", "autoglm", "", "")
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: 'Job {{ $labels.job }} has no targets'
          description: 'Prometheus knows no node of {{ $labels.job }}, so no other alert can fire for this cluster.'
          runbook_url: https://github.com/open-autoglm/autoglm/blob/main/docs/deploy/runbook.md#autoglmnotargets
      - alert: AutoglmProcessorHigh
        expr: 'rate(process_cpu_seconds_total{job=~"autoglm.*"}[5m]) / go_sched_gomaxprocs_threads{job=~"autoglm.*"} > 0.75'
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'Node {{ $labels.instance }} uses more than 75 % of its processors'
          description: 'The process of node {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its processors. Workers of the embedded engine are not counted.'
          runbook_url: https://github.com/open-autoglm/autoglm/blob/main/docs/deploy/runbook.md#autoglmprocessorhigh
      - alert: AutoglmGarbageCollections
        expr: 'rate(go_gc_duration_seconds_count{job=~"autoglm.*"}[5m]) * 60 > 10'
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'Node {{ $labels.instance }} collects garbage more than 10 times a minute'
          description: 'Node {{ $labels.instance }} runs {{ $value | humanize }} garbage collections a minute. They use processor time.'
          runbook_url: https://github.com/open-autoglm/autoglm/blob/main/docs/deploy/runbook.md#autoglmgarbagecollections
      - alert: AutoglmMemoryAboveLimit
        expr: 'go_memstats_sys_bytes{job=~"autoglm.*"} - go_memstats_heap_released_bytes{job=~"autoglm.*"} > go_gc_gomemlimit_bytes{job=~"autoglm.*"}'
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'Node {{ $labels.instance }} needs more memory than memory_limit'
          description: 'Node {{ $labels.instance }} uses {{ $value | humanize1024 }}B, more than its memory_limit. The limit is soft: the node continues, but collects garbage all the time.'
          runbook_url: https://github.com/open-autoglm/autoglm/blob/main/docs/deploy/runbook.md#autoglmmemoryabovelimit
      - alert: AutoglmActorsPanic
        expr: 'sum by (job, instance, kind) (increase(autoglm_actor_failures_total[10m])) > 0'
        labels: {severity: warning}
        annotations:
          summary: 'Actors panic on node {{ $labels.instance }}'
          description: 'Actors of node {{ $labels.instance }} panicked in the last 10 minutes. Kind of failure: {{ $labels.kind }}.'
          runbook_url: https://github.com/open-autoglm/autoglm/blob/main/docs/deploy/runbook.md#autoglmactorspanic
      - alert: AutoglmCertificateExpires
        expr: 'autoglm_certificate_expiry_timestamp_seconds - time() < 30 * 86400'
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: 'A certificate of node {{ $labels.instance }} expires soon'
          description: 'The certificate "{{ $labels.certificate }}" of node {{ $labels.instance }} expires in {{ $value | humanizeDuration }}.'
          runbook_url: https://github.com/open-autoglm/autoglm/blob/main/docs/deploy/runbook.md#autoglmcertificateexpires
  - name: autoglm-cluster
    rules:
      - alert: AutoglmShardsWithoutOwner
        expr: 'sum by (job) (autoglm_shards_owned) < max by (job) (autoglm_shards)'
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'Shards of {{ $labels.job }} have no owner'
          description: 'Only {{ $value }} shards of {{ $labels.job }} have an owner. The tasks of the others wait, and new ones are refused.'
          runbook_url: https://github.com/open-autoglm/autoglm/blob/main/docs/deploy/runbook.md#autoglmshardswithoutowner
      - alert: AutoglmNoCoordinator
        expr: 'sum by (job) (autoglm_coordinator) == 0 and count by (job) (up{job=~"autoglm.*"}) > 1'
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.job }} has no coordinator'
          description: 'No node of {{ $labels.job }} is the coordinator. Lost replicas are not replaced.'
          runbook_url: https://github.com/open-autoglm/autoglm/blob/main/docs/deploy/runbook.md#autoglmnocoordinator
      - alert: AutoglmTooFewCopies
        expr: 'max by (job) (autoglm_shards_under_replicated) > 0'
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'Shards of {{ $labels.job }} have too few copies'
          description: '{{ $value }} shards of {{ $labels.job }} have fewer copies than configured. Do not stop another node.'
          runbook_url: https://github.com/open-autoglm/autoglm/blob/main/docs/deploy/runbook.md#autoglmtoofewcopies
      - alert: AutoglmNodesDisconnected
        expr: 'autoglm_members_alive < on (job) group_left () count by (job) (up{job=~"autoglm.*"} == 1)'
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: 'Node {{ $labels.instance }} is not connected to all nodes'
          description: 'Node {{ $labels.instance }} is connected to {{ $value }} nodes of {{ $labels.job }}, including itself. More nodes answer Prometheus.'
          runbook_url: https://github.com/open-autoglm/autoglm/blob/main/docs/deploy/runbook.md#autoglmnodesdisconnected
      - alert: AutoglmReplicaBehind
        expr: 'autoglm_replica_behind_entries > 1000 and deriv(autoglm_replica_behind_entries[10m]) > 0'
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'Node {{ $labels.instance }} falls behind'
          description: 'A replica on node {{ $labels.instance }} misses {{ $value }} log entries, and the number grows.'
          runbook_url: https://github.com/open-autoglm/autoglm/blob/main/docs/deploy/runbook.md#autoglmreplicabehind
      - alert: AutoglmSettingsNotApplied
        expr: 'autoglm_settings_failed == 1 or autoglm_settings_revision < on (job) group_left max by (job) (autoglm_settings_revision)'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'Node {{ $labels.instance }} uses older settings'
          description: 'Node {{ $labels.instance }} has not applied the newest change of the settings of {{ $labels.job }}.'
          runbook_url: https://github.com/open-autoglm/autoglm/blob/main/docs/deploy/runbook.md#autoglmsettingsnotapplied
      - alert: AutoglmSettingsSourceFails
        expr: 'autoglm_settings_source_failed == 1'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The settings of {{ $labels.job }} cannot be read from their source'
          description: 'The source in config.source is unavailable or has invalid values (node {{ $labels.instance }}). The cluster keeps its settings.'
          runbook_url: https://github.com/open-autoglm/autoglm/blob/main/docs/deploy/runbook.md#autoglmsettingssourcefails
  - name: autoglm-disk
    rules:
      - alert: AutoglmDiskAlmostFull
        expr: 'autoglm_disk_free_bytes < 2 * autoglm_disk_reserve_bytes and autoglm_disk_refusing == 0'
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'The disk of node {{ $labels.instance }} is almost full'
          description: 'The disk of node {{ $labels.instance }} has {{ $value | humanize1024 }}B free. The node refuses new tasks below disk_reserve.'
          runbook_url: https://github.com/open-autoglm/autoglm/blob/main/docs/deploy/runbook.md#autoglmdiskalmostfull
      - alert: AutoglmDiskFull
        expr: 'autoglm_disk_refusing == 1'
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'Node {{ $labels.instance }} refuses tasks: its disk is full'
          description: 'Free space of node {{ $labels.instance }} is below disk_reserve. The node answers new tasks with 507 and hands over its shards.'
          runbook_url: https://github.com/open-autoglm/autoglm/blob/main/docs/deploy/runbook.md#autoglmdiskfull
      - alert: AutoglmCommitsSlow
        expr: 'histogram_quantile(0.99, sum by (job, instance, le) (rate(autoglm_commit_duration_seconds_bucket[5m]))) > 0.5'
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'Node {{ $labels.instance }} writes slowly'
          description: '1 % of the commits of node {{ $labels.instance }} take more than {{ $value | humanizeDuration }}.'
          runbook_url: https://github.com/open-autoglm/autoglm/blob/main/docs/deploy/runbook.md#autoglmcommitsslow
  - name: autoglm-queues
    rules:
      - alert: AutoglmQueueGrows
        expr: 'sum by (job, model) (autoglm_queue_depth_tasks) > 1000 and sum by (job, model) (autoglm_queue_depth_tasks) > sum by (job, model) (autoglm_queue_depth_tasks offset 1h)'
        for: 2h
        labels: {severity: warning}
        annotations:
          summary: 'The queue of model "{{ $labels.model }}" grows'
          description: '{{ $value }} tasks wait for model "{{ $labels.model }}" of {{ $labels.job }}, and the number has grown for hours.'
          runbook_url: https://github.com/open-autoglm/autoglm/blob/main/docs/deploy/runbook.md#autoglmqueuegrows
      - alert: AutoglmTasksWaitLong
        expr: 'histogram_quantile(0.9, sum by (job, instance, le) (rate(autoglm_phase_duration_seconds_bucket{phase="queue"}[15m]))) > 600'
        for: 15m
        labels: {severity: info}
        annotations:
          summary: 'Tasks on node {{ $labels.instance }} wait more than 10 minutes'
          description: '10 % of the tasks that node {{ $labels.instance }} started waited at least {{ $value | humanizeDuration }}.'
          runbook_url: https://github.com/open-autoglm/autoglm/blob/main/docs/deploy/runbook.md#autoglmtaskswaitlong
  - name: autoglm-engines
    rules:
      - alert: AutoglmNoEngine
        expr: 'max by (job) (autoglm_engine_up{engine!~"tools-.*"}) == 0'
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: 'No engine of {{ $labels.job }} answers'
          description: 'All engines of {{ $labels.job }} are down or refuse requests. Tasks wait.'
          runbook_url: https://github.com/open-autoglm/autoglm/blob/main/docs/deploy/runbook.md#autoglmnoengine
      - alert: AutoglmEngineDown
        expr: 'autoglm_engine_up == 0 unless autoglm_engine_refusing == 1'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'Engine {{ $labels.engine }} is down'
          description: 'Engine {{ $labels.engine }} does not answer node {{ $labels.instance }}.'
          runbook_url: https://github.com/open-autoglm/autoglm/blob/main/docs/deploy/runbook.md#autoglmenginedown
      - alert: AutoglmEngineRefuses
        expr: 'autoglm_engine_refusing == 1'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'Engine {{ $labels.engine }} refuses requests'
          description: 'Engine {{ $labels.engine }} accepts no requests of node {{ $labels.instance }}: it is overloaded, or its quota or credit is used up.'
          runbook_url: https://github.com/open-autoglm/autoglm/blob/main/docs/deploy/runbook.md#autoglmenginerefuses
      - alert: AutoglmEngineFails
        expr: 'autoglm_engine_circuit > 0 unless autoglm_engine_refusing == 1'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'Engine {{ $labels.engine }} keeps failing'
          description: 'Node {{ $labels.instance }} paused engine {{ $labels.engine }}, because its requests kept failing.'
          runbook_url: https://github.com/open-autoglm/autoglm/blob/main/docs/deploy/runbook.md#autoglmenginefails
      - alert: AutoglmAttemptsFail
        expr: 'sum by (job, engine) (rate(autoglm_attempts_total{outcome!="answered"}[15m])) / sum by (job, engine) (rate(autoglm_attempts_total[15m])) > 0.1'
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'Attempts fail on engine {{ $labels.engine }}'
          description: '{{ $value | humanizePercentage }} of the attempts on engine {{ $labels.engine }} fail.'
          runbook_url: https://github.com/open-autoglm/autoglm/blob/main/docs/deploy/runbook.md#autoglmattemptsfail
  - name: autoglm-results
    rules:
      - alert: AutoglmCallbacksGaveUp
        expr: 'sum by (job, instance) (increase(autoglm_callbacks_total{outcome="gave_up"}[1h])) > 0'
        labels: {severity: warning}
        annotations:
          summary: 'Node {{ $labels.instance }} gave up callbacks'
          description: 'Node {{ $labels.instance }} sent callbacks for as long as configured, without success.'
          runbook_url: https://github.com/open-autoglm/autoglm/blob/main/docs/deploy/runbook.md#autoglmcallbacksgaveup
      - alert: AutoglmCallbacksFail
        expr: 'sum by (job, instance) (rate(autoglm_callbacks_total{outcome="failed"}[15m])) / sum by (job, instance) (rate(autoglm_callbacks_total[15m])) > 0.5'
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'Callbacks of node {{ $labels.instance }} fail'
          description: '{{ $value | humanizePercentage }} of the callback attempts of node {{ $labels.instance }} fail. They are repeated.'
          runbook_url: https://github.com/open-autoglm/autoglm/blob/main/docs/deploy/runbook.md#autoglmcallbacksfail
      - alert: AutoglmCallbacksDelayed
        expr: 'histogram_quantile(0.9, sum by (job, instance, le) (rate(autoglm_phase_duration_seconds_bucket{phase="callback"}[15m]))) > 60'
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'Callbacks of node {{ $labels.instance }} are late'
          description: '10 % of the callbacks of node {{ $labels.instance }} arrive more than {{ $value | humanizeDuration }} after the end of their task.'
          runbook_url: https://github.com/open-autoglm/autoglm/blob/main/docs/deploy/runbook.md#autoglmcallbacksdelayed
      - alert: AutoglmSinkFails
        expr: 'autoglm_sink_failing == 1'
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'Sink {{ $labels.sink }} fails'
          description: 'Sink {{ $labels.sink }} of tenant {{ $labels.tenant }} cannot write to its destination (node {{ $labels.instance }}).'
          runbook_url: https://github.com/open-autoglm/autoglm/blob/main/docs/deploy/runbook.md#autoglmsinkfails
      - alert: AutoglmSinkLags
        expr: 'autoglm_sink_lag_seconds > 600 and autoglm_sink_running == 1'
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'Sink {{ $labels.sink }} is late'
          description: 'Sink {{ $labels.sink }} of tenant {{ $labels.tenant }} is {{ $value | humanizeDuration }} behind (node {{ $labels.instance }}).'
          runbook_url: https://github.com/open-autoglm/autoglm/blob/main/docs/deploy/runbook.md#autoglmsinklags
      - alert: AutoglmSourceFails
        expr: 'autoglm_source_failing == 1'
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'Source {{ $labels.source }} fails'
          description: 'Source {{ $labels.source }} of tenant {{ $labels.tenant }} cannot read its broker or cannot create tasks (node {{ $labels.instance }}).'
          runbook_url: https://github.com/open-autoglm/autoglm/blob/main/docs/deploy/runbook.md#autoglmsourcefails
      - alert: AutoglmSourceLosesMessages
        expr: 'increase(autoglm_source_messages_total{outcome="lost"}[1h]) > 0'
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: 'Source {{ $labels.source }} loses messages'
          description: 'Source {{ $labels.source }} of tenant {{ $labels.tenant }} found that its broker deleted unread messages (node {{ $labels.instance }}).'
          runbook_url: https://github.com/open-autoglm/autoglm/blob/main/docs/deploy/runbook.md#autoglmsourcelosesmessages
      - alert: AutoglmBackupMissed
        expr: 'max by (job) (autoglm_backup_overdue_seconds) > 3600'
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: 'A backup of {{ $labels.job }} is missing'
          description: 'A scheduled backup of {{ $labels.job }} was due {{ $value | humanizeDuration }} ago and is not complete.'
          runbook_url: https://github.com/open-autoglm/autoglm/blob/main/docs/deploy/runbook.md#autoglmbackupmissed
      - alert: AutoglmBackupsNotDeleted
        expr: 'max by (job) (autoglm_backup_failed) == 1 and max by (job) (autoglm_backup_overdue_seconds) == 0'
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: 'Old backups of {{ $labels.job }} are not deleted'
          description: 'The last scheduled backup of {{ $labels.job }} is complete, but an older one could not be deleted.'
          runbook_url: https://github.com/open-autoglm/autoglm/blob/main/docs/deploy/runbook.md#autoglmbackupsnotdeleted
      - alert: AutoglmTenantNearCap
        expr: 'max by (job, tenant, cap) (autoglm_tenant_cap_used_ratio) >= 0.9'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'Tenant {{ $labels.tenant }} of {{ $labels.job }} is near its cap'
          description: 'Tenant {{ $labels.tenant }} of {{ $labels.job }} has used {{ $value | humanizePercentage }} of its cap {{ $labels.cap }}. At the cap, its tasks wait.'
          runbook_url: https://github.com/open-autoglm/autoglm/blob/main/docs/deploy/runbook.md#autoglmtenantnearcap
      - alert: AutoglmBatchesStuck
        expr: 'sum by (job, status) (autoglm_bulk_batches{status=~"validating|finalizing"}) > 0'
        for: 2h
        labels: {severity: warning}
        annotations:
          summary: 'Batches of {{ $labels.job }} do not continue'
          description: '{{ $value }} batches of {{ $labels.job }} have the status {{ $labels.status }}. For two hours there was always one.'
          runbook_url: https://github.com/open-autoglm/autoglm/blob/main/docs/deploy/runbook.md#autoglmbatchesstuck
