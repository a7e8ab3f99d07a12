# For each alert: series with one value a minute (0+60x9: 0, 60, 120 …) for which it fires at a time, and some for which it does not.
AutoglmNodeDown:
  at: 5m
  fires:
    'up{job="autoglm",instance="a"}': 0x600
  quiet:
    'up{job="autoglm",instance="a"}': 1x600
AutoglmNoTargets:
  at: 15m
  fires:
    'up{job="autoglm",instance="a"}': 1 1 1 stale
  quiet:
    'up{job="autoglm",instance="a"}': 1 1 1 stale
    'up{job="autoglm",instance="b"}': 1x600
AutoglmProcessorHigh:
  at: 30m
  fires:
    'process_cpu_seconds_total{job="autoglm",instance="a"}': 0+100x600
    'go_sched_gomaxprocs_threads{job="autoglm",instance="a"}': 2x600
  quiet:
    'process_cpu_seconds_total{job="autoglm",instance="a"}': 0+80x600
    'go_sched_gomaxprocs_threads{job="autoglm",instance="a"}': 2x600
AutoglmGarbageCollections:
  at: 30m
  fires:
    'go_gc_duration_seconds_count{job="autoglm",instance="a"}': 0+11x600
  quiet:
    'go_gc_duration_seconds_count{job="autoglm",instance="a"}': 0+9x600
AutoglmMemoryAboveLimit:
  at: 30m
  fires:
    'go_memstats_sys_bytes{job="autoglm",instance="a"}': 500x600
    'go_memstats_heap_released_bytes{job="autoglm",instance="a"}': 50x600
    'go_gc_gomemlimit_bytes{job="autoglm",instance="a"}': 400x600
  quiet:
    'go_memstats_sys_bytes{job="autoglm",instance="a"}': 500x600
    'go_memstats_heap_released_bytes{job="autoglm",instance="a"}': 150x600
    'go_gc_gomemlimit_bytes{job="autoglm",instance="a"}': 400x600
AutoglmActorsPanic:
  at: 5m
  fires:
    'autoglm_actor_failures_total{job="autoglm",instance="a",kind="corrupt",action="stop"}': 0 0 0 1x600
  quiet:
    'autoglm_actor_failures_total{job="autoglm",instance="a",kind="corrupt",action="stop"}': 7x600
AutoglmCertificateExpires:
  at: 2h
  fires:
    'autoglm_certificate_expiry_timestamp_seconds{job="autoglm",instance="a",certificate="node"}': 2500000x600
  quiet:
    'autoglm_certificate_expiry_timestamp_seconds{job="autoglm",instance="a",certificate="node"}': 2700000x600
AutoglmShardsWithoutOwner:
  at: 5m
  fires:
    'autoglm_shards{job="autoglm",instance="a"}': 16x600
    'autoglm_shards{job="autoglm",instance="b"}': 16x600
    'autoglm_shards_owned{job="autoglm",instance="a"}': 8x600
    'autoglm_shards_owned{job="autoglm",instance="b"}': 7x600
  quiet:
    'autoglm_shards{job="autoglm",instance="a"}': 16x600
    'autoglm_shards{job="autoglm",instance="b"}': 16x600
    'autoglm_shards_owned{job="autoglm",instance="a"}': 8x600
    'autoglm_shards_owned{job="autoglm",instance="b"}': 8x600
AutoglmNoCoordinator:
  at: 5m
  fires:
    'up{job="autoglm",instance="a"}': 1x600
    'up{job="autoglm",instance="b"}': 1x600
    'autoglm_coordinator{job="autoglm",instance="a"}': 0x600
    'autoglm_coordinator{job="autoglm",instance="b"}': 0x600
  quiet:
    'up{job="autoglm",instance="a"}': 1x600
    'up{job="autoglm",instance="b"}': 1x600
    'autoglm_coordinator{job="autoglm",instance="a"}': 0x600
    'autoglm_coordinator{job="autoglm",instance="b"}': 1x600
AutoglmTooFewCopies:
  at: 30m
  fires:
    'autoglm_shards_under_replicated{job="autoglm",instance="a"}': 3x600
  quiet:
    'autoglm_shards_under_replicated{job="autoglm",instance="a"}': 3x5 0x600
AutoglmNodesDisconnected:
  at: 5m
  fires:
    'up{job="autoglm",instance="a"}': 1x600
    'up{job="autoglm",instance="b"}': 1x600
    'autoglm_members_alive{job="autoglm",instance="a"}': 1x600
    'autoglm_members_alive{job="autoglm",instance="b"}': 2x600
  quiet:
    'up{job="autoglm",instance="a"}': 1x600
    'up{job="autoglm",instance="b"}': 1x600
    'autoglm_members_alive{job="autoglm",instance="a"}': 2x600
    'autoglm_members_alive{job="autoglm",instance="b"}': 2x600
AutoglmReplicaBehind:
  at: 1h
  fires:
    'autoglm_replica_behind_entries{job="autoglm",instance="a"}': 0+100x600
  quiet:
    'autoglm_replica_behind_entries{job="autoglm",instance="a"}': 60000-100x600
AutoglmSettingsNotApplied:
  at: 10m
  fires:
    'autoglm_settings_failed{job="autoglm",instance="a"}': 0x600
    'autoglm_settings_revision{job="autoglm",instance="a"}': 6x600
    'autoglm_settings_revision{job="autoglm",instance="b"}': 7x600
  quiet:
    'autoglm_settings_failed{job="autoglm",instance="a"}': 0x600
    'autoglm_settings_revision{job="autoglm",instance="a"}': 6x3 7x600
    'autoglm_settings_revision{job="autoglm",instance="b"}': 7x600
AutoglmSettingsSourceFails:
  at: 10m
  fires:
    'autoglm_settings_source_failed{job="autoglm",instance="a"}': 1x600
  quiet:
    'autoglm_settings_source_failed{job="autoglm",instance="a"}': 1x3 0x600
AutoglmDiskAlmostFull:
  at: 30m
  fires:
    'autoglm_disk_free_bytes{job="autoglm",instance="a"}': 900x600
    'autoglm_disk_reserve_bytes{job="autoglm",instance="a"}': 512x600
    'autoglm_disk_refusing{job="autoglm",instance="a"}': 0x600
  quiet:
    'autoglm_disk_free_bytes{job="autoglm",instance="a"}': 1100x600
    'autoglm_disk_reserve_bytes{job="autoglm",instance="a"}': 512x600
    'autoglm_disk_refusing{job="autoglm",instance="a"}': 0x600
AutoglmDiskFull:
  at: 5m
  fires:
    'autoglm_disk_refusing{job="autoglm",instance="a"}': 1x600
  quiet:
    'autoglm_disk_refusing{job="autoglm",instance="a"}': 0x600
AutoglmCommitsSlow:
  at: 30m
  fires:
    'autoglm_commit_duration_seconds_bucket{job="autoglm",instance="a",le="0.512"}': 0x600
    'autoglm_commit_duration_seconds_bucket{job="autoglm",instance="a",le="1.024"}': 0+60x600
    'autoglm_commit_duration_seconds_bucket{job="autoglm",instance="a",le="+Inf"}': 0+60x600
  quiet:
    'autoglm_commit_duration_seconds_bucket{job="autoglm",instance="a",le="0.256"}': 0+60x600
    'autoglm_commit_duration_seconds_bucket{job="autoglm",instance="a",le="1.024"}': 0+60x600
    'autoglm_commit_duration_seconds_bucket{job="autoglm",instance="a",le="+Inf"}': 0+60x600
AutoglmQueueGrows:
  at: 200m
  fires:
    'autoglm_queue_depth_tasks{job="autoglm",instance="a",model="glm",priority="5"}': 0+100x600
  quiet:
    'autoglm_queue_depth_tasks{job="autoglm",instance="a",model="glm",priority="5"}': 60000-100x600
AutoglmTasksWaitLong:
  at: 1h
  fires:
    'autoglm_phase_duration_seconds_bucket{job="autoglm",instance="a",phase="queue",le="524.288"}': 0x600
    'autoglm_phase_duration_seconds_bucket{job="autoglm",instance="a",phase="queue",le="1048.576"}': 0+60x600
    'autoglm_phase_duration_seconds_bucket{job="autoglm",instance="a",phase="queue",le="+Inf"}': 0+60x600
  quiet:
    'autoglm_phase_duration_seconds_bucket{job="autoglm",instance="a",phase="queue",le="524.288"}': 0+60x600
    'autoglm_phase_duration_seconds_bucket{job="autoglm",instance="a",phase="queue",le="1048.576"}': 0+60x600
    'autoglm_phase_duration_seconds_bucket{job="autoglm",instance="a",phase="queue",le="+Inf"}': 0+60x600
AutoglmNoEngine:
  at: 4m
  fires:
    'autoglm_engine_up{job="autoglm",instance="a",engine="x"}': 0x600
    'autoglm_engine_up{job="autoglm",instance="b",engine="x"}': 0x600
    'autoglm_engine_up{job="autoglm",instance="a",engine="tools-http"}': 1x600
  quiet:
    'autoglm_engine_up{job="autoglm",instance="a",engine="x"}': 0x600
    'autoglm_engine_up{job="autoglm",instance="b",engine="x"}': 1x600
AutoglmEngineDown:
  at: 10m
  fires:
    'autoglm_engine_up{job="autoglm",instance="a",engine="x"}': 0x600
    'autoglm_engine_up{job="autoglm",instance="a",engine="y"}': 1x600
  quiet:
    'autoglm_engine_up{job="autoglm",instance="a",engine="x"}': 0x3 1x600
    'autoglm_engine_up{job="autoglm",instance="a",engine="y"}': 1x600
AutoglmEngineRefuses:
  at: 10m
  fires:
    'autoglm_engine_refusing{job="autoglm",instance="a",engine="x"}': 1x600
    'autoglm_engine_circuit{job="autoglm",instance="a",engine="x"}': 2x600
    'autoglm_engine_up{job="autoglm",instance="a",engine="x"}': 0x600
    'autoglm_engine_up{job="autoglm",instance="a",engine="y"}': 1x600
  quiet:
    'autoglm_engine_refusing{job="autoglm",instance="a",engine="x"}': 0x600
AutoglmEngineFails:
  at: 10m
  fires:
    'autoglm_engine_circuit{job="autoglm",instance="a",engine="x"}': 2 1 2 2 1 2x600
    'autoglm_engine_refusing{job="autoglm",instance="a",engine="x"}': 0x600
  quiet:
    'autoglm_engine_circuit{job="autoglm",instance="a",engine="x"}': 0x600
    'autoglm_engine_refusing{job="autoglm",instance="a",engine="x"}': 0x600
AutoglmAttemptsFail:
  at: 1h
  fires:
    'autoglm_attempts_total{job="autoglm",instance="a",engine="x",outcome="answered"}': 0+80x600
    'autoglm_attempts_total{job="autoglm",instance="a",engine="x",outcome="unavailable"}': 0+20x600
  quiet:
    'autoglm_attempts_total{job="autoglm",instance="a",engine="x",outcome="answered"}': 0+95x600
    'autoglm_attempts_total{job="autoglm",instance="a",engine="x",outcome="unavailable"}': 0+5x600
AutoglmCallbacksGaveUp:
  at: 10m
  fires:
    'autoglm_callbacks_total{job="autoglm",instance="a",outcome="gave_up"}': 0 0 0 1x600
  quiet:
    'autoglm_callbacks_total{job="autoglm",instance="a",outcome="gave_up"}': 4x600
AutoglmCallbacksFail:
  at: 1h
  fires:
    'autoglm_callbacks_total{job="autoglm",instance="a",outcome="delivered"}': 0+10x600
    'autoglm_callbacks_total{job="autoglm",instance="a",outcome="failed"}': 0+20x600
  quiet:
    'autoglm_callbacks_total{job="autoglm",instance="a",outcome="delivered"}': 0+20x600
    'autoglm_callbacks_total{job="autoglm",instance="a",outcome="failed"}': 0+10x600
AutoglmCallbacksDelayed:
  at: 1h
  fires:
    'autoglm_phase_duration_seconds_bucket{job="autoglm",instance="a",phase="callback",le="32.768"}': 0x600
    'autoglm_phase_duration_seconds_bucket{job="autoglm",instance="a",phase="callback",le="131.072"}': 0+60x600
    'autoglm_phase_duration_seconds_bucket{job="autoglm",instance="a",phase="callback",le="+Inf"}': 0+60x600
  quiet:
    'autoglm_phase_duration_seconds_bucket{job="autoglm",instance="a",phase="callback",le="32.768"}': 0+60x600
    'autoglm_phase_duration_seconds_bucket{job="autoglm",instance="a",phase="callback",le="131.072"}': 0+60x600
    'autoglm_phase_duration_seconds_bucket{job="autoglm",instance="a",phase="callback",le="+Inf"}': 0+60x600
AutoglmSinkFails:
  at: 30m
  fires:
    'autoglm_sink_failing{job="autoglm",instance="a",tenant="acme",sink="s"}': 1x600
  quiet:
    'autoglm_sink_failing{job="autoglm",instance="a",tenant="acme",sink="s"}': 1x5 0x600
AutoglmSinkLags:
  at: 30m
  fires:
    'autoglm_sink_lag_seconds{job="autoglm",instance="a",tenant="acme",sink="s"}': 900x600
    'autoglm_sink_running{job="autoglm",instance="a",tenant="acme",sink="s"}': 1x600
  quiet:
    'autoglm_sink_lag_seconds{job="autoglm",instance="a",tenant="acme",sink="s"}': 900x600
    'autoglm_sink_running{job="autoglm",instance="a",tenant="acme",sink="s"}': 0x600
AutoglmSourceFails:
  at: 30m
  fires:
    'autoglm_source_failing{job="autoglm",instance="a",tenant="acme",source="s"}': 1x600
  quiet:
    'autoglm_source_failing{job="autoglm",instance="a",tenant="acme",source="s"}': 1x5 0x600
AutoglmSourceLosesMessages:
  at: 30m
  fires:
    'autoglm_source_messages_total{outcome="lost",job="autoglm",instance="a",tenant="acme",source="s"}': 0x10 5x600
  quiet:
    'autoglm_source_messages_total{outcome="lost",job="autoglm",instance="a",tenant="acme",source="s"}': 5x600
AutoglmBackupMissed:
  at: 70m
  fires:
    'autoglm_backup_overdue_seconds{job="autoglm",instance="a"}': 0+60x600
  quiet:
    'autoglm_backup_overdue_seconds{job="autoglm",instance="a"}': 0+60x50 0x600
AutoglmBackupsNotDeleted:
  at: 40m
  fires:
    'autoglm_backup_failed{job="autoglm",instance="a"}': 1x600
    'autoglm_backup_overdue_seconds{job="autoglm",instance="a"}': 0x600
  quiet:
    'autoglm_backup_failed{job="autoglm",instance="a"}': 1x600
    'autoglm_backup_overdue_seconds{job="autoglm",instance="a"}': 60+60x600
AutoglmTenantNearCap:
  at: 30m
  fires:
    'autoglm_tenant_cap_used_ratio{job="autoglm",instance="a",tenant="acme",cap="cost_per_month"}': 0.95x600
  quiet:
    'autoglm_tenant_cap_used_ratio{job="autoglm",instance="a",tenant="acme",cap="cost_per_month"}': 0.5x600
AutoglmBatchesStuck:
  at: 150m
  fires:
    'autoglm_bulk_batches{job="autoglm",instance="a",status="validating"}': 1x600
  quiet:
    'autoglm_bulk_batches{job="autoglm",instance="a",status="validating"}': 1x100 0 1x600
