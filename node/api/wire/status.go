package wire

import "time"

// Status is a node's condition, as GET /v1/status shows it.
type Status struct {
	Ready       bool             `json:"ready"`
	Reason      string           `json:"reason,omitempty" doc:"Why the node is not ready."`
	Node        string           `json:"node"`
	Version     string           `json:"version"`
	StartedAt   time.Time        `json:"started_at"`
	Shards      int              `json:"shards"`
	ShardsOwned int              `json:"shards_owned"`
	Tasks       map[string]int64 `json:"tasks" doc:"Number of tasks by state."`
	Tenant      string           `json:"tenant,omitempty" doc:"Tenant of these tasks and queues. Missing: your own tasks, and for the operator the queues of all tenants."`
	AllTasks    map[string]int64 `json:"all_tasks,omitempty" doc:"Number of tasks of all tenants by state. Present together with tenants."`
	Tenants     []TenantLoad     `json:"tenants,omitempty" doc:"Numbers for each tenant, busiest first, at most 1000. Only for the operator without a tenant parameter, if several tenants have had tasks."`
	Partial     bool             `json:"partial,omitempty" doc:"Some shards did not answer: the numbers do not include their tasks."`
	Capped      []string         `json:"capped,omitempty" doc:"Why daily or monthly caps make tasks wait, one text for each tenant."`
	Queues      []Queue          `json:"queues" nullable:"false" doc:"Waiting tasks by model."`
	Engines     []Engine         `json:"engines" nullable:"false" doc:"Engines of the node. Keys without access to /v1/engines see only the name and health of each model."`
	Disk        Disk             `json:"disk"`

	ShippedOnly bool         `json:"shipped_only,omitempty" doc:"The small shipped model is the only one for chat completions."`
	Nodes       []StatusNode `json:"nodes,omitempty" doc:"All nodes of a cluster, also those that are down. Only for the operator."`
}

// StatusNode is a node of the cluster as gossip knows it.
type StatusNode struct {
	Name  string `json:"name"`
	State string `json:"state" enum:"alive,stopping,leaving,gone"`
	URL   string `json:"url,omitempty" doc:"Of its API and its dashboard, with the scheme of this request."`
}

// TenantLoad is what a tenant has in the cluster.
type TenantLoad struct {
	Tenant  string `json:"tenant"`
	Waiting int64  `json:"pending"`
	Running int64  `json:"running"`
	Ended   int    `json:"ended_last_minute" doc:"Number of tasks that ended in the last minute. Only tenants with their own metrics series are counted."`
}

// Queue counts the waiting tasks of one model and priority.
type Queue struct {
	Model    string `json:"model"`
	Priority int    `json:"priority"`
	Waiting  int64  `json:"waiting"`
	Warning  string `json:"warning,omitempty" doc:"Set if no engine is known to serve the model."`
}

// Engine is one inference engine as the node sees it.
type Engine struct {
	Name      string    `json:"name"`
	Models    []string  `json:"models" nullable:"false"`
	Endpoints []string  `json:"endpoints" nullable:"false" doc:"OpenAI API paths that the engine supports."`
	Named     bool      `json:"named_only,omitempty" doc:"The engine takes no tasks without a model."`
	Healthy   bool      `json:"healthy"`
	Reason    string    `json:"reason,omitempty" doc:"Latest problem."`
	Limit     int       `json:"limit" doc:"Maximum number of parallel requests."`
	InFlight  int       `json:"in_flight"`
	Ahead     int       `json:"claimed_ahead" doc:"Number of tasks that are claimed for the engine and wait for a free slot. They count as running."`
	Paused    time.Time `json:"paused_until,omitzero" doc:"The engine gets no requests before this time, because it was overloaded or refused all requests. Missing: it was never paused."`
	Restarts  int       `json:"restarts" doc:"Number of restarts of the engine's process."`
	Answered  uint64    `json:"answered" doc:"Number of answers since the engine was added or its node started."`
	Failed    uint64    `json:"failed" doc:"Number of requests that ended with an error."`
	Mean      float64   `json:"mean_seconds" doc:"Mean duration of its answers in seconds."`
	Limits    string    `json:"limits,omitempty" doc:"Resource limits of the engine's process: which are in force and how, and which are not and why."`
	Circuit   string    `json:"circuit,omitempty" enum:"closed,open,half-open" doc:"open: the engine gets no tasks for a while because its requests kept failing. half-open: it gets one task as a test."`
	Refuses   bool      `json:"refuses,omitempty" doc:"The engine refuses requests at the moment: it is overloaded, or its quota or credit is used up. Its tasks wait, and one at a time is tried."`
	Aliases   []string  `json:"aliases,omitempty" doc:"Additional names of its model from the configuration."`
	Plan      string    `json:"plan,omitempty" doc:"How the node runs the model of an embedded engine: GPUs, workers, threads, slots, context and estimated memory."`
	OnDemand  *OnDemand `json:"on_demand,omitempty" doc:"Only for an on-demand engine, which is healthy while it is not loaded."`
}

// Disk is how full the disk below the data directory is.
type Disk struct {
	FreeBytes    uint64 `json:"free_bytes"`
	ReserveBytes uint64 `json:"reserve_bytes" doc:"New tasks are refused with status 507 if less space is free."`
	Full         bool   `json:"full" doc:"Whether new tasks are refused at the moment."`
}

// Health answers /healthz and /readyz.
type Health struct {
	Status string `json:"status" enum:"ok,not ready,starting"`
	Reason string `json:"reason,omitempty"`
}

// HealthStarting is the Status of a node that has no API yet.
const HealthStarting = "starting"

// Backup asks for and answers POST /v1/admin/backup.
type Backup struct {
	Dir     string `json:"dir" minLength:"1" maxLength:"4096" doc:"Absolute path of a new folder on the node's machine."`
	Warning string `json:"warning,omitempty" readOnly:"true" doc:"Data that may be missing from the backup."`
}

// Cancel may go with POST /v1/tasks/{id}/cancel.
type Cancel struct {
	Reason string `json:"reason,omitempty" maxLength:"512" doc:"Reason to record in the task's history."`
}
