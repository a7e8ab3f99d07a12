package wire

import (
	"encoding/json"
	"time"
)

// EngineSpec is what an engine is: a model's file that the node starts processes for, a server that it starts, or a URL.
type EngineSpec struct {
	Path        string            `json:"path,omitempty" maxLength:"4096" doc:"The model: OWNER/REPO[:QUANT] or its URL on a hub, which the node downloads, or the absolute path of a GGUF file or a folder on the node's machine. vllm and sglang get the name or folder as it is."`
	Preset      string            `json:"preset,omitempty" maxLength:"64" doc:"Server that the node starts: llama-server, vllm or sglang. model.allowed_commands must permit it."`
	Command     []string          `json:"command,omitempty" maxItems:"256" doc:"Program and arguments of another server, as templates. model.allowed_commands must contain any."`
	Args        []string          `json:"args,omitempty" maxItems:"256" doc:"Further arguments of the preset or command. Unless model.allowed_commands contains any, only flags that tune a preset are allowed."`
	Env         map[string]string `json:"env,omitempty" doc:"Additional environment variables for a preset or command. Their values are not shown."`
	URL         string            `json:"url,omitempty" maxLength:"2048" doc:"URL of an engine with an OpenAI-compatible API, instead of path: http(s)://host[:port][/v1] or unix:///path."`
	Models      []string          `json:"models,omitempty" maxItems:"64" doc:"With path: the one name of the model; empty: its name on the hub, or else the engine's name. With url: the models that it serves; empty: the engine is asked."`
	Aliases     []string          `json:"aliases,omitempty" maxItems:"64" doc:"Additional names for its first model."`
	Default     *bool             `json:"default,omitempty" doc:"Whether the engine takes tasks without a model. Default for a new engine: only if no other engine of the node does so for chat completions."`
	Endpoints   []string          `json:"endpoints,omitempty" maxItems:"16"`
	GPU         string            `json:"gpu,omitempty" maxLength:"1024" doc:"CUDA_VISIBLE_DEVICES of its processes. none: use only processors."`
	Workers     int               `json:"workers,omitempty" doc:"Number of processes; 0: model.workers, or as the node plans."`
	Slots       int               `json:"slots,omitempty" doc:"Parallel requests for each process; 0: model.slots, or as the node plans."`
	Ctx         int               `json:"ctx,omitempty" doc:"Context size in tokens, for prompt and answer; 0: model.ctx, or as the node plans."`
	Limits      *EngineLimits     `json:"limits,omitempty" doc:"Resource limits of each process."`
	Cost        *EngineCost       `json:"cost,omitempty" doc:"Price of a million tokens."`
	Concurrency int               `json:"concurrency,omitempty" doc:"Maximum number of parallel requests; 0: the slots of all processes, or 16 for a URL."`
	Prefetch    int               `json:"prefetch,omitempty"`
	APIKeyEnv   string            `json:"api_key_env,omitempty" maxLength:"128" doc:"Environment variable of the node with the API key for the URL. Its name must start with ENGINE_."`

	Headers        map[string]string `json:"headers,omitempty" doc:"Additional HTTP headers for requests to the URL. Their values are not shown."`
	HeadersEnv     map[string]string `json:"headers_env,omitempty" doc:"Additional HTTP headers whose values are in environment variables of the node. The names of the variables must start with ENGINE_."`
	Temperature    string            `json:"temperature,omitempty" maxLength:"16" doc:"Temperature for tasks without one: a number from 0 to 2, omit to send none, or default: 0, or none if the engine refuses 0."`
	MaxTokensField string            `json:"max_tokens_field,omitempty" maxLength:"32" doc:"Name of the engine's parameter for max_tokens: max_tokens or max_completion_tokens. Empty: detected."`

	MaxTokens       int                        `json:"max_tokens,omitempty" doc:"Maximum number of answer tokens for tasks that set none. 0: the engine decides."`
	ReasoningEffort string                     `json:"reasoning_effort,omitempty" maxLength:"16" doc:"How much the model thinks for tasks that do not say: none, minimal, low, medium, high, xhigh or max."`
	Params          map[string]json.RawMessage `json:"params,omitempty" doc:"Further fields of each request. The params of a task replace them one by one."`

	EngineSettings
}

// EngineSettings is the one place to declare a new setting of an engine. EngineSpec and
// node.EngineConfig both embed it, so a field with the tags json, koanf and doc is part of the API,
// of the configuration file and of the stored engines.
//
// The other fields of the two types cannot move here, because Go programs name them in struct
// literals, where an embedded field cannot be named.
type EngineSettings struct {
	OnDemand bool `json:"on_demand,omitempty" koanf:"on_demand" only:"processes" doc:"Load the model only for its tasks, in turn with others."`

	Memory string `json:"memory,omitempty" koanf:"memory" only:"command" doc:"Its part of model.on_demand_memory, like 8GiB. Empty: all."`
}

// OnDemand is the state of an engine that is loaded only for its tasks.
type OnDemand struct {
	State    string   `json:"state" enum:"unloaded,loading,loaded,unloading"`
	Text     string   `json:"text" doc:"When the model is loaded, for people."`
	Waiting  int64    `json:"waiting,omitempty" doc:"Number of tasks in the cluster that wait for its model."`
	Wait     float64  `json:"wait_seconds,omitempty" doc:"Estimated time until it is loaded. Missing if that is not known."`
	Behind   []string `json:"behind,omitempty" doc:"Models that have their turn first."`
	Loads    int      `json:"loads,omitempty" doc:"Number of loads since the engine was added or its node started."`
	LoadTime float64  `json:"load_seconds,omitempty" doc:"Duration of the last load."`
	Memory   int64    `json:"memory_bytes,omitempty" doc:"Its part of model.on_demand_memory. Missing: all of it."`
}

// EngineCost is the price of a million tokens.
type EngineCost struct {
	Input  float64 `json:"input,omitempty" minimum:"0" doc:"Price for prompts."`
	Output float64 `json:"output,omitempty" minimum:"0" doc:"Price for answers."`

	Currency string `json:"currency,omitempty" maxLength:"3" doc:"Currency of the prices, as three capital letters like USD. Caps and budgets in money need it."`
}

// EngineLimits bounds one process; what is left out is not bounded.
type EngineLimits struct {
	CPU      float64 `json:"cpu,omitempty" doc:"Number of processors."`
	Memory   string  `json:"memory,omitempty" maxLength:"32" doc:"Maximum memory, like 8GiB."`
	IOWeight int     `json:"io_weight,omitempty" doc:"Disk priority, 1 to 10000; other programs have 100."`
	Nice     int     `json:"nice,omitempty" doc:"Niceness, 1 to 19."`
}

// EngineLoad asks for an engine.
type EngineLoad struct {
	Name string     `json:"name" minLength:"1" maxLength:"63"`
	Node string     `json:"node,omitempty" maxLength:"64" doc:"Name of the node, or all. Empty: the node that receives the request."`
	Spec EngineSpec `json:"spec"`
}

// EngineSwap asks for another model in an engine's place.
type EngineSwap struct {
	Node string     `json:"node,omitempty" maxLength:"64" doc:"Name of the node, or all for every node that has the engine. Empty: the node that receives the request."`
	Spec EngineSpec `json:"spec" doc:"Settings to change. The others stay the same."`
	// Canary leaves the one before at work beside it.
	Canary int `json:"canary,omitempty" minimum:"0" maximum:"99" doc:"Run the new model as a canary with at most this percentage of the work, until it is promoted or rolled back. 0: replace the old model."`
}

// EnginePromote asks for more of the work, or all of it, for the model that is tried.
type EnginePromote struct {
	Node    string `json:"node,omitempty" maxLength:"64" doc:"Name of the node, or all for every node that has the engine. Empty: the node that receives the request."`
	Percent int    `json:"percent,omitempty" minimum:"0" maximum:"99" doc:"Maximum percentage of the work for the canary. 0: it replaces the old model."`
}

// EngineBack asks for the former model, or for none.
type EngineBack struct {
	Node string `json:"node,omitempty" maxLength:"64" doc:"Name of the node, or all for every node that has the engine. Empty: the node that receives the request."`
}

// EngineEntry is one engine of one node.
type EngineEntry struct {
	Node    string        `json:"node"`
	Name    string        `json:"name"`
	Source  string        `json:"source" enum:"configuration,loaded"`
	State   string        `json:"state" enum:"loading,ready,down,draining,failed,unloaded"`
	Reason  string        `json:"reason,omitempty" doc:"Latest problem, and other remarks."`
	Version int           `json:"version" doc:"Version of the engine's model, starting at 1."`
	Spec    EngineSpec    `json:"spec"`
	Models  []string      `json:"models" nullable:"false"`
	Default *bool         `json:"default,omitempty" doc:"Whether the engine takes tasks without a model. Missing for nodes of older versions, whose engines all do."`
	Engines []Engine      `json:"engines" nullable:"false" doc:"The engine's processes, or the server at its URL."`
	Busy    int           `json:"in_flight"`
	Pace    float64       `json:"tokens_per_second" doc:"Tokens per second that it generated in about the last 30 seconds."`
	Canary  *CanaryEngine `json:"canary,omitempty" doc:"The new model that is being tested."`
	Former  *FormerEngine `json:"former,omitempty" doc:"The model that a rollback restores."`
	Change  *EngineChange `json:"change,omitempty" doc:"The latest change."`
}

// CanaryEngine is a model that is tried beside an engine's own.
type CanaryEngine struct {
	Version int        `json:"version"`
	Percent int        `json:"percent" doc:"Maximum percentage of the work."`
	Spec    EngineSpec `json:"spec"`
	Since   time.Time  `json:"since"`
	Engines []Engine   `json:"engines" nullable:"false" doc:"The engine's processes, or the server at its URL."`
	// Beside is there to be compared with: the figures of the engine itself are older than the canary.
	Beside *EngineTally `json:"beside,omitempty" doc:"Results of the engine's own model since the canary started, for comparison."`
}

// EngineTally is what an engine did in a time.
type EngineTally struct {
	Answered uint64  `json:"answered"`
	Failed   uint64  `json:"failed" doc:"Number of requests that ended with an error."`
	Mean     float64 `json:"mean_seconds" doc:"Mean duration of its answers in seconds."`
}

// FormerEngine is what an engine was before it was swapped.
type FormerEngine struct {
	Version int        `json:"version"`
	Spec    EngineSpec `json:"spec"`
	Loaded  bool       `json:"loaded" doc:"Whether the model is still loaded, so that a rollback is immediate."`
	Until   time.Time  `json:"until,omitzero" doc:"Time when its processes are stopped. After that, a rollback loads the model again."`
}

// EngineChange is a change that was asked for, and what became of it.
type EngineChange struct {
	ID    string    `json:"id"`
	What  string    `json:"what" enum:"load,swap,canary,promote,rollback,unload"`
	State string    `json:"state" enum:"running,done,failed"`
	Error string    `json:"error,omitempty"`
	At    time.Time `json:"at"`
	Ended time.Time `json:"ended,omitzero"`
	Lost  []string  `json:"lost,omitempty" doc:"Models that no engine of this node serves any more after the change. default means tasks without a model."`

	Pull *EnginePull `json:"pull,omitempty" doc:"Progress of the download of the model. Missing if there is none at the moment."`
}

// EnginePull is the progress of a download by a node.
type EnginePull struct {
	Model string `json:"model"`
	Stage string `json:"stage" doc:"waiting (for another pull of this model), verifying, downloading or converting."`
	Done  int64  `json:"done_bytes" doc:"Bytes of this stage that are complete."`
	Total int64  `json:"total_bytes"`
}

// Engines answers GET /v1/engines, and every change with the engines that it concerns.
type Engines struct {
	Engines []EngineEntry     `json:"engines" nullable:"false"`
	Silent  map[string]string `json:"silent,omitempty" doc:"Nodes that did not answer or did not carry out the change, with the reason."`

	Recommended []RecommendedModel `json:"recommended,omitempty" doc:"In a list: chat models that fit into the free memory of this node."`
}

// RecommendedModel is a model that an embedded engine can pull.
type RecommendedModel struct {
	Reference string `json:"reference" doc:"For spec.path."`
	Bytes     int64  `json:"bytes" doc:"Approximate size of its file."`
	Tested    bool   `json:"tested" doc:"This project has pulled the model and checked its answers."`
}
