package config

import (
	"reflect"
	"slices"
	"strings"
)

// shared are the settings, or groups of them, that all nodes of a cluster need with the same value: the owner of a shard, the coordinator or any node
// acts on them for the whole cluster, and these roles move. No secret is among them.
var shared = []string{
	"access.keys", "callback.attempts", "cluster.dead_after", "cluster.replicas", "model.name", "retention.", "scheduling.",
	"sink.allow", "sink.allowed_dirs", "sink.secrets_dir", "task.", "tools.wasm_memory_max",
	"backup.keep", "backup.schedule", "backup.url",
}

// Shared returns the settings that all nodes of a cluster need with the same value, as text.
func (c Config) Shared() map[string]string {
	all := map[string]string{}
	walk(reflect.ValueOf(c), func(l leaf) {
		if slices.ContainsFunc(shared, func(s string) bool { return l.key == s || strings.HasSuffix(s, ".") && strings.HasPrefix(l.key, s) }) {
			all[l.key], _ = yamlOf(l.v, "")
		}
	})
	return all
}
