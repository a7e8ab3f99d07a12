package config

import (
	"cmp"
	"os"
	"path/filepath"
	"strings"

	"github.com/open-autoglm/autoglm/actors/engine/process"
	"github.com/open-autoglm/autoglm/node/hub"
)

// modelForms is the remedy for a path that names no model.
const modelForms = "name a GGUF file or a model's folder on the node's machine, or a model on a hub as OWNER/REPO[:QUANT]"

// ModelPath returns what the settings name as the model of engine e. It is empty for the shipped
// model and for an engine without processes.
func (c *Config) ModelPath(e *EngineConfig) string {
	if e.URL == EngineEmbedded {
		return cmp.Or(e.Path, c.Model.Path)
	}
	return e.Path
}

// Pulls reports whether the model of engine e has to go through hub.Resolve to become a GGUF file.
func (c *Config) Pulls(e *EngineConfig) bool { return e.readsGGUF() && hub.IsReference(c.ModelPath(e)) }

func (e *EngineConfig) readsGGUF() bool {
	return e.URL == EngineEmbedded || e.Preset == process.LlamaServer
}

// IsHubName reports whether path names a model on a hub, and not a file or folder of this machine.
func IsHubName(path string) bool {
	return !filepath.IsAbs(path) && !strings.HasPrefix(path, ".") && hub.IsReference(path) && !hub.IsFolder(path)
}

// namesModel reports whether path is a file, or something that hub.Resolve turns into one.
func namesModel(path string) bool {
	_, err := os.Stat(path)
	return err == nil || hub.IsReference(path)
}

// checkServerPath checks the path of a preset or a command.
func (e *EngineConfig) checkServerPath(w *wrong, prefix string) {
	_, err := os.Stat(e.Path)
	switch unreadable := e.Path + ", which cannot be read"; {
	case e.Path == "" || err == nil:
	case e.readsGGUF():
		w.when(!namesModel(e.Path), prefix+"path", unreadable, modelForms)
	case e.Preset != "": // vLLM and SGLang resolve names, but no URLs
		w.when(!IsHubName(e.Path) || strings.Count(e.Path, "/") != 1, prefix+"path", unreadable,
			"use the path of a model file or folder on the node's machine, or OWNER/REPO")
	default:
		w.add(invalidConfig(prefix+"path", unreadable, "use the path of a model file or folder on the node's machine"))
	}
}
