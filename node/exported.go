package node

import (
	"github.com/open-autoglm/autoglm/actors/admin/settings"
	"github.com/open-autoglm/autoglm/actors/engine"
)

// SettingsSource is what WithSettingsSource takes.
type SettingsSource = settings.Source

// These are the types that a program needs to call the result of Node.Engines.
type (
	Engine         = engine.Engine
	EngineRequest  = engine.Request
	EngineResponse = engine.Response
)
