// Package config has the settings of a node: what there is, where a value comes from, which values are valid, and how they are printed.
//
//	flags ─► environment ─► file ─► defaults  ──Load──►  Config, checked  ──Print──►  YAML that Load reads
//
// An engine's settings are here, too, whether the configuration or a request over the API has them. What a node makes of its settings is left to
// package node.
package config

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/open-autoglm/autoglm/actors/file"
	"github.com/open-autoglm/autoglm/actors/metrics"
	"github.com/open-autoglm/autoglm/actors/pipeline/dispatch"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/node/api/limits"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/node/registry"
)

// Config is everything that can be set about a node: every limit in the system that an
// operator may want to move is listed here, with its default in Default. It is read from
// flags, then the environment, then a YAML file, then the defaults: see Load.
//
// A field's doc tag is what `autoglm serve --print-config` shows above it.
type Config struct {
	DataDir     string         `koanf:"data_dir" doc:"Folder for all data of the node. It is created if it does not exist."`
	NodeID      string         `koanf:"node_id" doc:"Name of this node. Empty: the name in its certificate, or the host name of the machine."`
	Shards      int            `koanf:"shards" doc:"Number of shards, 1 to 1024. It cannot be changed after data_dir was created. 0: the number in data_dir, or 16 for a new one."`
	DiskReserve Size           `koanf:"disk_reserve" doc:"Minimum free disk space. Below it, new tasks get status 507." dynamic:"true"`
	MemoryLimit Size           `koanf:"memory_limit" doc:"Soft memory limit of this process, without its workers. Near the limit, garbage collection runs more often. GOMEMLIMIT has precedence. 0: no limit." dynamic:"true"`
	Drain       time.Duration  `koanf:"drain" doc:"Maximum time that a stopping node waits for running requests and tasks." dynamic:"true"`
	HTTP        HTTPConfig     `koanf:"http"`
	Access      AccessConfig   `koanf:"access"`
	Cluster     ClusterConfig  `koanf:"cluster"`
	Config      CentreConfig   `koanf:"config"`
	Engines     []EngineConfig `koanf:"engines" doc:"Engines that answer tasks: \"embedded\", \"echo\", a URL, or a mapping with url, name, models, aliases, endpoints, concurrency, prefetch, api_key_env, headers, temperature, max_tokens, reasoning_effort, params, timeout. An embedded engine also has path, gpu, workers, slots, ctx, limits. An engine with url: command has these too, and preset or command, args, env. See docs/engines.md." dynamic:"true"`
	Model       ModelConfig    `koanf:"model"`
	Batch       BatchConfig    `koanf:"batch" dynamic:"true"`
	Scheduling  SchedConfig    `koanf:"scheduling" dynamic:"true"`
	Task        TaskConfig     `koanf:"task" dynamic:"true"`
	Source      SourceConfig   `koanf:"source"`
	Tools       ToolsConfig    `koanf:"tools"`
	Callback    CallbackConfig `koanf:"callback"`
	Webhook     WebhookConfig  `koanf:"webhook" dynamic:"true"`
	Files       FilesConfig    `koanf:"files" dynamic:"true"`
	Bulk        BulkConfig     `koanf:"bulk" dynamic:"true"`
	Sink        SinkConfig     `koanf:"sink"`
	Broker      BrokerConfig   `koanf:"broker"`
	Retention   KeepConfig     `koanf:"retention" dynamic:"true"`
	Backup      BackupConfig   `koanf:"backup"`
	Store       StoreConfig    `koanf:"store"`
	Encryption  EncryptConfig  `koanf:"encryption"`
	Metrics     MetricsConfig  `koanf:"metrics" dynamic:"true"`
	Log         LogConfig      `koanf:"log"`
}

// HTTPConfig is the API's listener and its limits.
type HTTPConfig struct {
	Listen         string   `koanf:"listen" doc:"Address of the API. Port 0: a free port."`
	TLSCert        string   `koanf:"tls_cert" doc:"PEM file with the API's certificate and its intermediate certificates. It is reloaded when it changes. Empty: api.crt in cluster.identity, if other machines can reach the API."`
	TLSKey         string   `koanf:"tls_key" doc:"PEM file with the private key of the API's certificate."`
	AllowPlaintext bool     `koanf:"allow_plaintext" doc:"Serve without TLS on an address that other machines can reach. Use it only behind a proxy that terminates TLS, in a trusted network."`
	AllowedHosts   []string `koanf:"allowed_hosts" doc:"Additional names allowed in the Host header when the API listens on loopback, for example those of a reverse proxy."`

	limits.Limits `koanf:",squash"`
}

// AccessConfig says who may use the API.
type AccessConfig struct {
	Keys         string `koanf:"keys" doc:"Who needs an API key: auto (everybody, unless the node runs alone, listens on loopback and has no allowed_hosts), required (everybody) or off (nobody; only on loopback)."`
	AdminKey     Secret `koanf:"admin_key" doc:"The operator's first API key, or its id and hash as printed by autoglm key root. Empty: admin.hash in cluster.identity."`
	AdminKeyFile string `koanf:"admin_key_file" doc:"File with the value of admin_key."`
}

// ClusterConfig makes this node one of several. Without an identity it is alone.
type ClusterConfig struct {
	Identity  string        `koanf:"identity" doc:"Folder with this node's certificate, private key and gossip key: nodes/NAME in the folder that autoglm init created. Empty: the node runs alone."`
	Listen    string        `koanf:"listen" doc:"Address for traffic between nodes. It uses three consecutive ports: this one for gossip (TCP and UDP), then Raft, then actor messages. Port 0: free ports."`
	Advertise string        `koanf:"advertise" doc:"Host name or address that other nodes use to reach this one. Empty: that of listen, or the machine's first address."`
	Join      []string      `koanf:"join" doc:"How to find other nodes: their gossip addresses (host:port), or registries (etcd://, consul://, nacos://, dns+srv://), in which this node also registers. A host name may have several addresses. See docs/discovery.md."`
	Expect    int           `koanf:"expect" doc:"Number of nodes that must be connected before they create a new cluster. It must be more than half of the nodes that you start together. 1: create a cluster with this node alone. 0: only join an existing cluster."`
	Zone      string        `koanf:"zone" doc:"Rack, room or availability zone. The replicas of a shard are placed in different zones if possible."`
	Replicas  int           `koanf:"replicas" doc:"Copies of each shard, each on another node: 1, 3 or 5. With 3, any one node can fail."`
	DeadAfter time.Duration `koanf:"dead_after" doc:"How long a node must be down before its replicas are rebuilt on other nodes."`
}

// CentreConfig says who changes the settings of running nodes.
type CentreConfig struct {
	Source string `koanf:"source" doc:"Configuration centre that changes the settings of running nodes, instead of autoglm config set: etcd://HOST/PREFIX, consul://HOST/PREFIX, nacos://HOST/DATA_ID, or the absolute path of a file or folder. All nodes need the same value. See docs/configuration.md."`
}

// Seeds returns the gossip addresses in Join.
func (c ClusterConfig) Seeds() []string {
	return slices.DeleteFunc(slices.Clone(c.Join), registry.Is)
}

// Registries returns the addresses of registries in Join.
func (c ClusterConfig) Registries() []string {
	return slices.DeleteFunc(slices.Clone(c.Join), func(a string) bool { return !registry.Is(a) })
}

// EngineConfig is one engine. In YAML, in a flag and in the environment its URL alone will do.
//
// Declare a new setting in wire.EngineSettings. The tag "only" names the engines that take it.
type EngineConfig struct {
	URL         string        `koanf:"url" doc:"embedded, command, echo, http(s)://host[:port][/v1] or unix:///path."`
	Name        string        `koanf:"name" doc:"Name of the engine in task histories and metrics; the prefix of worker names for an embedded engine. Empty: derived from the URL."`
	Models      []string      `koanf:"models" doc:"Models that the engine serves. Empty: the engine is asked. For an embedded engine with path: the one name of its model, instead of the file name."`
	Aliases     []string      `koanf:"aliases" doc:"Additional names for the engine's first model."`
	Default     *bool         `koanf:"default" doc:"Whether the engine takes tasks without a model, if model.name is empty. Default: true."`
	Endpoints   []string      `koanf:"endpoints" doc:"OpenAI API paths that the engine supports, like /v1/embeddings. Empty: chat completions, completions and embeddings; for a URL also responses."`
	Concurrency int           `koanf:"concurrency" doc:"Maximum number of parallel requests. 0: the slots of each embedded worker, otherwise 16. It is reduced for a while after status 429 or 503."`
	Prefetch    int           `koanf:"prefetch" doc:"Number of tasks that the node claims ahead for the engine. 0: the same as concurrency."`
	APIKeyEnv   string        `koanf:"api_key_env" doc:"Environment variable with the engine's API key."`
	Timeout     time.Duration `koanf:"timeout" doc:"Time limit of one request, in addition to the task's timeout. 0: none."`

	Headers        map[string]string `koanf:"headers" doc:"Additional HTTP headers for requests to a URL, like {X-Team: data}. Their values are never displayed."`
	HeadersEnv     map[string]string `koanf:"headers_env" doc:"Additional HTTP headers whose values are in environment variables, like {X-Gateway-Key: GATEWAY_KEY}."`
	Temperature    string            `koanf:"temperature" doc:"Temperature for tasks without one: a number from 0 to 2, omit to send none, or default: 0, or none if the engine refuses 0."`
	MaxTokensField string            `koanf:"max_tokens_field" doc:"Name of the engine's parameter for max_tokens: max_tokens or max_completion_tokens. Empty: detected."`

	MaxTokens       int                        `koanf:"max_tokens" doc:"Maximum number of answer tokens for tasks that set none. 0: the engine decides."`
	ReasoningEffort string                     `koanf:"reasoning_effort" doc:"How much the model thinks for tasks that do not say: none, minimal, low, medium, high, xhigh or max. Empty: the engine decides."`
	Params          map[string]json.RawMessage `koanf:"params" doc:"Further fields of each request, like {top_k: 20}. The params of a task replace them one by one."`

	// Of an embedded engine, where what is empty or 0 is as model.* has it, and of a command.
	Path    string `koanf:"path" only:"processes" doc:"Model of this embedded engine or preset, in any form of model.path, so that several engines can serve different models. For a command: the value of {{.Path}}, a file or a folder."`
	GPU     string `koanf:"gpu" only:"processes" doc:"CUDA_VISIBLE_DEVICES of the engine's processes, like 0 or 1,2. none: use only processors."`
	Workers int    `koanf:"workers" only:"processes" doc:"Number of worker processes."`
	Slots   int    `koanf:"slots" only:"processes" doc:"Parallel requests for each worker."`
	Ctx     int    `koanf:"ctx" only:"processes" doc:"Context size in tokens, for prompt and answer."`

	Cost   *CostConfig   `koanf:"cost" doc:"Price of a million tokens: {input: 0.5, output: 1.5, currency: USD}. Tasks, usage and metrics then contain the cost."`
	Limits *LimitsConfig `koanf:"limits" only:"processes" doc:"Resource limits of each process of the engine: {cpu: 2, memory: 8GiB, io_weight: 50, nice: 5}. Each is optional."`

	// Of a command.
	Preset  string            `koanf:"preset" only:"command" doc:"Server with a predefined command: llama-server, vllm or sglang."`
	Command []string          `koanf:"command" only:"command" doc:"Program and arguments of any other server with an OpenAI-compatible API. These are templates with .Path .Model .Host .Port .Socket .Slots .Ctx .GPU."`
	Args    []string          `koanf:"args" only:"command" doc:"Further arguments of the preset or command, like [--dtype, half]. They are not templates."`
	Env     map[string]string `koanf:"env" only:"command" doc:"Additional environment variables of the command, also templates."`

	wire.EngineSettings `koanf:",squash"`
}

// CostConfig is the price of a million tokens.
type CostConfig struct {
	Input  float64 `koanf:"input" doc:"Price for prompts."`
	Output float64 `koanf:"output" doc:"Price for answers."`

	Currency string `koanf:"currency" doc:"Currency of the prices, as three capital letters like USD. Caps and budgets in money need it."`
}

// LimitsConfig bounds one process; what is 0 is not bounded.
type LimitsConfig struct {
	CPU      float64 `koanf:"cpu" doc:"Number of processors."`
	Memory   Size    `koanf:"memory" doc:"Memory in bytes."`
	IOWeight int     `koanf:"io_weight" doc:"Disk priority, 1 to 10000; other programs have 100."`
	Nice     int     `koanf:"nice" doc:"Niceness, 1 to 19."`
}

// The engines that are no URL.
const (
	EngineEmbedded = "embedded" // glm-worker child processes
	EngineCommand  = "command"  // a server that this node starts as a child
	EngineEcho     = "echo"     // in process, answers with the prompt
	EngineNone     = "none"     // this node of a cluster runs no engine
)

// ModelConfig is the default model and the embedded engine's workers.
type ModelConfig struct {
	Name         string        `koanf:"name" doc:"Default model, and the name of the embedded engine's model. Empty: a task without a model uses the first model of the engine that takes it." dynamic:"true"`
	Path         string        `koanf:"path" doc:"Model of the embedded engine: OWNER/REPO[:QUANT] or the URL of a model on a hub, a GGUF file, or a folder with a model. Empty: the shipped model."`
	Worker       string        `koanf:"worker" doc:"Path of the glm-worker binary. Empty: next to autoglm."`
	Workers      int           `koanf:"workers" doc:"Number of worker processes. They share the memory of the model file. 0: planned from the model and the machine."`
	Slots        int           `koanf:"slots" doc:"Parallel requests for each worker. 0: planned from the model and the available memory."`
	Ctx          int           `koanf:"ctx" doc:"Context size in tokens, for prompt and answer. 0: planned from the model and the available memory."`
	Threads      int           `koanf:"threads" doc:"Fixed number of threads of each worker. More than 1 is much slower on a busy machine. 0: as many as there are idle processors."`
	LoadTimeout  time.Duration `koanf:"load_timeout" doc:"Maximum time to load the model."`
	HangAfter    time.Duration `koanf:"hang_after" doc:"A worker that fails its health checks for this time is killed and restarted."`
	StopTimeout  time.Duration `koanf:"stop_timeout" doc:"Maximum time that a stopping worker may use to complete its requests before it is killed."`
	RestartDelay time.Duration `koanf:"restart_delay" doc:"Delay before the first restart of a worker. It doubles after each failure, with jitter."`
	RestartMax   time.Duration `koanf:"restart_max" doc:"Maximum delay before a restart."`
	PassEnv      []string      `koanf:"pass_env" doc:"Environment variables of the node that engine processes inherit, like [AWS_*], in addition to the known variables of engines. Settings of the node (AUTOGLM_…) are never inherited."`
	Allowed      []string      `koanf:"allowed_commands" doc:"Servers that the operator may start over the API: names of presets (llama-server, vllm, sglang), without env and with only the args that tune the server, or any for all commands. With any, the operator can run every program as this node's user. Empty: only the commands in engines."`

	OnDemandMemory Size `koanf:"on_demand_memory" doc:"Memory that on-demand engines share, for each GPU. 0: one is loaded at a time."`
}

// BatchConfig says when a batch is ripe.
type BatchConfig struct {
	SizeMax   int           `koanf:"size_max" doc:"Maximum number of tasks in a batch."`
	TokensMax int           `koanf:"tokens_max" doc:"Maximum number of estimated prompt tokens in a batch."`
	AgeMax    time.Duration `koanf:"age_max" doc:"Maximum time that a task waits for others to fill a batch."`
	Prefix    bool          `koanf:"prefix_affinity" doc:"Send tasks whose prompts start with the same text to the same engine, close together, so that its prefix cache is used."`
	Lengths   bool          `koanf:"length_buckets" doc:"Batch tasks with a similar max_tokens. Use this for engines without continuous batching."`
}

func (c BatchConfig) Window() dispatch.Window {
	return dispatch.Window{SizeMax: c.SizeMax, TokensMax: c.TokensMax, AgeMax: c.AgeMax}
}

func batchDefaults() BatchConfig {
	w := dispatch.DefaultWindow()
	return BatchConfig{SizeMax: w.SizeMax, TokensMax: w.TokensMax, AgeMax: w.AgeMax, Prefix: true}
}

// SchedConfig says whose task is next.
type SchedConfig struct {
	Priorities string        `koanf:"priorities" doc:"strict: a tenant's tasks with a better priority always run first. weighted: each priority gets ratio times as many tokens as the next one."`
	Ageing     time.Duration `koanf:"ageing" doc:"With strict: if a priority has waited for this time without a turn, its tasks are treated as one priority better, repeatedly until they run. 0s: never."`
	Ratio      float64       `koanf:"ratio" doc:"With weighted: the ratio between the token shares of two neighbouring priorities."`
	Hedge      float64       `koanf:"hedge" doc:"Start a second run on an idle engine if a task takes this many times longer than similar ones. The first answer counts. Both runs cost tokens. 0: off. 4 is a good first value."`
	HedgeAfter time.Duration `koanf:"hedge_after" doc:"With hedge: minimum run time before a second run starts. 0s: no minimum."`
	HedgeShare float64       `koanf:"hedge_percent" doc:"With hedge: maximum percentage of a node's runs that may have a second run."`
	Weights    []string      `koanf:"weights" doc:"Fair-share weights of tenants, as NAME=NUMBER. The default is 1. With acme=3, acme gets three tokens for each token of another tenant while both have waiting tasks."`
}

// TaskConfig is what a task gets that says nothing itself, and what it may ask for.
type TaskConfig struct {
	Timeout     time.Duration `koanf:"timeout" doc:"Time limit of one attempt, for tasks without a timeout. 0: an attempt continues while its engine makes progress, and a tool has one minute."`
	TimeoutMax  time.Duration `koanf:"timeout_max" doc:"Maximum time of one attempt, and the maximum timeout that a task may request."`
	LeaseMargin time.Duration `koanf:"lease_margin" doc:"Time in addition to timeout before an attempt counts as lost. It covers data downloads, waiting for a slot, and storing the answer."`
	Attempts    int           `koanf:"attempts" doc:"Default number of attempts for each step."`
	BackoffMin  time.Duration `koanf:"backoff_min" doc:"Delay after the first failure. It doubles after each failure, with jitter."`
	BackoffMax  time.Duration `koanf:"backoff_max" doc:"Maximum delay between attempts."`
	SlowFactor  int           `koanf:"slow_factor" doc:"Factor for the delay after an engine answered with status 429 or 503."`
	RetryShare  int           `koanf:"retry_percent" doc:"Maximum retries of a model in retry_window, as a percentage of its attempts, in addition to retry_floor. Further retries are delayed, not dropped. Each node counts for its own shards. 0: no limit."`
	RetryFloor  int           `koanf:"retry_floor" doc:"Number of retries of a model in retry_window that are always allowed."`
	RetryWindow time.Duration `koanf:"retry_window" doc:"Period for retry_percent."`
	MovesMax    int           `koanf:"moves_max" doc:"Attempts that may be lost because a node failed or was unreachable before they count as failures. The third node in a row that dies with the same task always counts."`
	AsleepAfter time.Duration `koanf:"asleep_after" doc:"Time without messages after which an actor is removed from memory."`
}

// SourceConfig says what a data_url may reach.
type SourceConfig struct {
	AllowedDirs  []string      `koanf:"allowed_dirs" doc:"Folders from which file URLs may read. Empty: file URLs are refused."`
	SizeMax      Size          `koanf:"size_max" doc:"Maximum size of the data of one data_url, in bytes." dynamic:"true"`
	Timeout      time.Duration `koanf:"timeout" doc:"Time limit of one download, including redirects." dynamic:"true"`
	AllowPrivate bool          `koanf:"allow_private" doc:"Allow data_url to use loopback and private addresses."`
	AllowedNets  []string      `koanf:"allowed_nets" doc:"Private addresses or networks (10.1.2.3, 10.1.0.0/16) that data_url may use."`
	RedirectsMax int           `koanf:"redirects_max" doc:"Maximum number of redirects. The address of each one is checked." dynamic:"true"`
}

// ToolsConfig says which tools of steps this node runs, and what they may reach.
type ToolsConfig struct {
	HTTPConcurrency int      `koanf:"http_concurrency" doc:"Parallel HTTP requests of task steps on this node. 0: this node makes none." dynamic:"true"`
	AllowPrivate    bool     `koanf:"allow_private" doc:"Allow HTTP steps to use loopback and private addresses."`
	AllowedNets     []string `koanf:"allowed_nets" doc:"Private addresses or networks that HTTP steps may use."`
	WasmDir         string   `koanf:"wasm_dir" doc:"Folder with the WASM modules for task steps, as NAME.wasm. It is read every minute. Empty: no modules."`
	WasmMemoryMax   Size     `koanf:"wasm_memory_max" doc:"Maximum memory for one call of a WASM module, even if memory_mb of the step is higher. 64MiB to 1GiB; use the same value on all nodes." dynamic:"true"`
	WasmConcurrency int      `koanf:"wasm_concurrency" doc:"Parallel calls of WASM modules on this node. Each uses one processor and up to the memory of its step. 0: one for each processor." dynamic:"true"`

	MCPServers MCPServers `koanf:"mcp_servers" doc:"MCP servers that task steps may call, by name. Only their names are ever shown."`
}

// CallbackConfig says how callbacks are signed, sent and repeated.
type CallbackConfig struct {
	Secret       Secret        `koanf:"secret" doc:"Secret for signing callbacks (Standard Webhooks): whsec_ followed by base64. Empty: a random secret, stored in data_dir."`
	SecretFile   string        `koanf:"secret_file" doc:"File with the value of secret."`
	Attempts     int           `koanf:"attempts" doc:"Maximum number of delivery attempts, up to 10. The delays are 5s, 5m, 30m, 2h, 5h, 10h, 14h, 20h and 24h, with jitter, as in Standard Webhooks." dynamic:"true"`
	Timeout      time.Duration `koanf:"timeout" doc:"Time limit of one delivery attempt." dynamic:"true"`
	InFlight     int           `koanf:"in_flight" doc:"Maximum number of parallel callbacks. One tenant can use three quarters of them, and a quarter of them for one host." dynamic:"true"`
	AllowPrivate bool          `koanf:"allow_private" doc:"Allow callback_url to use private addresses and loopback. Loopback is always allowed if the API listens on loopback and requires no key."`
	AllowedNets  []string      `koanf:"allowed_nets" doc:"Private addresses or networks that callback_url may use."`
}

// FilesConfig bounds the files that clients upload.
type FilesConfig struct {
	BytesMax   Size          `koanf:"bytes_max" doc:"Maximum size of one file in bytes. 0: limited only by disk_reserve."`
	StaleAfter time.Duration `koanf:"stale_after" doc:"Time after which an incomplete upload is deleted."`
}

// BulkConfig bounds the batches of OpenAI's Batch API. (Group batch is for what goes to an engine together.)
type BulkConfig struct {
	Window     int `koanf:"window" doc:"Maximum number of lines of one batch that are open tasks at the same time. The other lines wait in the file."`
	DriversMax int `koanf:"drivers_max" doc:"Maximum number of batches that this node processes at the same time."`
}

// WebhookConfig says who hears of all batches.
type WebhookConfig struct {
	URLs []string `koanf:"urls" doc:"URLs that receive the events batch.completed, batch.failed, batch.expired, batch.cancelled and config.changed, signed and retried like callbacks. At most 8."`
}

// SinkConfig says where sinks may write results to: nowhere, unless it is named here.
type SinkConfig struct {
	AllowedDirs []string `koanf:"allowed_dirs" doc:"Folders to which sinks may write. Empty: no file and SQLite sinks. All nodes need the same value and shared access to the folders."`
	GroupRead   bool     `koanf:"group_read" doc:"Allow the group of the node's user to read the files of sinks. Otherwise only the user can read them."`
	SecretsDir  string   `koanf:"secrets_dir" doc:"Folder with password files for sinks, as named by password_file. Empty: only password_env works. All nodes need the folder. Keep nothing else in it: sinks can send its content to any host in sink.allow."`
	Allow       []string `koanf:"allow" doc:"Hosts to which sinks may write, as in the URL, with or without a port; also folders of PostgreSQL sockets. Empty: no sinks for S3, PostgreSQL and brokers."`
}

// BrokerConfig says which message brokers sources may read: none, unless it is named here. (Group source is for data_url.)
type BrokerConfig struct {
	Allow      []string `koanf:"allow" doc:"Hosts of message brokers that sources may read, as in the URL, with or without a port. Empty: none."`
	SecretsDir string   `koanf:"secrets_dir" doc:"Folder with files for connections to message brokers: passwords, and certificates in PEM format. Empty: only password_env works. All nodes need the folder. Keep nothing else in it: sources can send its content to any host in broker.allow."`
}

// KeepConfig says how long what has ended is kept. The default is for ever, as it was before there were these settings: nothing that somebody may still
// want goes away because a node was upgraded.
type KeepConfig struct {
	Tasks   time.Duration `koanf:"tasks" doc:"Delete a task and its answer this long after it ended, like 720h. Tasks with a pending callback or a pending sink are kept. Lines of a batch are deleted with the batch. 0: never."`
	Batches time.Duration `koanf:"batches" doc:"Delete a batch with its lines, its output file and its error file this long after it ended, but not before its output_expires_after. 0: never."`
	Files   time.Duration `koanf:"files" doc:"Delete an uploaded file this long after its upload. Its own expires_after can be earlier. Files that a batch is reading are kept. 0: never."`
	Audit   time.Duration `koanf:"audit" doc:"Delete audit log entries of this age. 0: never."`
	Answers time.Duration `koanf:"answers" doc:"Delete an answer from the answer cache of table jobs this long after it was given. Corrections are kept. 0: as retention.batches."`
}

// StoreConfig is for a node with an unusual load; see persistence.Options.
type StoreConfig struct {
	InFlightCount int           `koanf:"in_flight_count" doc:"Maximum number of pending writes of one shard. Further ones are refused with status 429."`
	InFlightBytes Size          `koanf:"in_flight_bytes" doc:"Maximum size of all pending writes in bytes."`
	MemTable      Size          `koanf:"memtable" doc:"Size of Badger's memtable, at least 16MiB."`
	BlockCache    Size          `koanf:"block_cache" doc:"Size of Badger's block cache."`
	OpenTimeout   time.Duration `koanf:"open_timeout" doc:"Maximum time to wait at the start until all shards have a leader."`
	KeyFile       string        `koanf:"encryption_key_file" doc:"File with 16, 24 or 32 random bytes, the AES key for Badger's files. It can be used only with a data_dir that was created with it. The Raft log is not encrypted with it: see encryption."`
}

// EncryptConfig seals what tasks, files and batches hold before it reaches any disk. All nodes of a cluster have the same keys.
type EncryptConfig struct {
	KeyFile string `koanf:"key_file" doc:"Keyset file from autoglm encryption-key new. The content of tasks, files and batches is encrypted with it before it is written to disk. Without the keyset, the data is lost."`
	Key     Secret `koanf:"key" doc:"Content of the keyset file, as it is or in base64, instead of key_file."`
	Standby bool   `koanf:"standby" doc:"Decrypt with the keyset, but do not encrypt. Use this as the first of two steps to enable encryption in a running cluster."`
}

// MetricsConfig is what /metrics shows.
type MetricsConfig struct {
	TenantsMax int `koanf:"tenants_max" doc:"Maximum number of tenants with their own series in the metrics autoglm_tenant_…. The other tenants are combined in tenant=\"other\"."`
}

// LogConfig is the log on standard error.
type LogConfig struct {
	Level  string `koanf:"level" doc:"debug, info, warn or error." dynamic:"true"`
	Format string `koanf:"format" doc:"text or json."`
}

// Default returns the settings of a node that is alone on its machine.
func Default() Config {
	return Config{
		DataDir:     "autoglm-data",
		DiskReserve: 512 << 20,
		MemoryLimit: 384 << 20,
		Drain:       30 * time.Second,
		HTTP:        HTTPConfig{Listen: "127.0.0.1:8080", Limits: limits.Default()},
		Access:      AccessConfig{Keys: KeysAuto},
		Cluster:     ClusterConfig{Listen: "0.0.0.0:7946", Replicas: 3, DeadAfter: 30 * time.Second},
		Engines:     []EngineConfig{{URL: EngineEmbedded}},
		Model: ModelConfig{
			LoadTimeout: 10 * time.Minute, HangAfter: 30 * time.Second, StopTimeout: time.Minute,
			RestartDelay: 200 * time.Millisecond, RestartMax: 30 * time.Second,
		},
		Batch:      batchDefaults(),
		Scheduling: SchedConfig{Priorities: PrioritiesStrict, Ageing: time.Minute, Ratio: 2, HedgeAfter: 5 * time.Second, HedgeShare: 10},
		Task: TaskConfig{
			TimeoutMax: time.Hour, LeaseMargin: 30 * time.Second, Attempts: 4,
			BackoffMin: time.Second, BackoffMax: time.Minute, SlowFactor: 4, RetryFloor: 20, RetryWindow: time.Minute, MovesMax: 100, AsleepAfter: time.Minute,
		},
		Source: SourceConfig{SizeMax: 1 << 20, Timeout: 30 * time.Second, RedirectsMax: 5},
		Tools:  ToolsConfig{HTTPConcurrency: 32, WasmMemoryMax: task.WasmMemoryMax << 20},
		Callback: CallbackConfig{
			Attempts: 10, Timeout: 15 * time.Second, InFlight: 64,
		},
		Files:   FilesConfig{StaleAfter: file.DefaultStaleAfter},
		Bulk:    BulkConfig{Window: 8192, DriversMax: 64},
		Backup:  BackupConfig{Schedule: "@daily", Keep: 7},
		Store:   StoreConfig{InFlightCount: 1024, InFlightBytes: 64 << 20, MemTable: 16 << 20, BlockCache: 16 << 20, OpenTimeout: 30 * time.Second},
		Metrics: MetricsConfig{TenantsMax: metrics.TenantsMax},
		Log:     LogConfig{Level: "info", Format: "text"},
	}
}
