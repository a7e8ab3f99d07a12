package node

import "github.com/open-autoglm/autoglm/node/config"

// The settings of a node; see package config, which reads, checks and prints them.
type (
	Config         = config.Config
	HTTPConfig     = config.HTTPConfig
	AccessConfig   = config.AccessConfig
	ClusterConfig  = config.ClusterConfig
	EngineConfig   = config.EngineConfig
	CostConfig     = config.CostConfig
	LimitsConfig   = config.LimitsConfig
	ModelConfig    = config.ModelConfig
	BatchConfig    = config.BatchConfig
	SchedConfig    = config.SchedConfig
	TaskConfig     = config.TaskConfig
	SourceConfig   = config.SourceConfig
	ToolsConfig    = config.ToolsConfig
	CallbackConfig = config.CallbackConfig
	FilesConfig    = config.FilesConfig
	BulkConfig     = config.BulkConfig
	WebhookConfig  = config.WebhookConfig
	SinkConfig     = config.SinkConfig
	BrokerConfig   = config.BrokerConfig
	KeepConfig     = config.KeepConfig
	BackupConfig   = config.BackupConfig
	StoreConfig    = config.StoreConfig
	EncryptConfig  = config.EncryptConfig
	MetricsConfig  = config.MetricsConfig
	LogConfig      = config.LogConfig
	Size           = config.Size
	Secret         = config.Secret
	Setting        = config.Setting

	MCPServers      = config.MCPServers
	MCPServerConfig = config.MCPServerConfig
)

// Values of settings.
const (
	EnvPrefix          = config.EnvPrefix
	EngineEmbedded     = config.EngineEmbedded
	EngineCommand      = config.EngineCommand
	EngineEcho         = config.EngineEcho
	EngineNone         = config.EngineNone
	KeysAuto           = config.KeysAuto
	KeysRequired       = config.KeysRequired
	KeysOff            = config.KeysOff
	PrioritiesStrict   = config.PrioritiesStrict
	PrioritiesWeighted = config.PrioritiesWeighted
)

// Default returns the settings of a node that is alone on its machine.
func Default() Config { return config.Default() }

// Load reads and validates the settings; see config.Load.
func Load(path string, environ []string, flags map[string]any) (c Config, unknown []string, err error) {
	return config.Load(path, environ, flags)
}

// Settings lists every key, in the order of Config.
func Settings() []Setting { return config.Settings() }
