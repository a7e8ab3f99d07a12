package api

import (
	"github.com/open-autoglm/autoglm/node/api/limits"
	"github.com/open-autoglm/autoglm/node/api/status"
)

// These types are part of Service and of the options of the server.
type (
	Cluster      = status.Cluster
	ClusterEvent = status.ClusterEvent
	Difference   = status.Difference
	EngineStatus = status.EngineStatus
	Lead         = status.Lead
	Member       = status.Member
	Redundancy   = status.Redundancy
	Replica      = status.Replica
	Shard        = status.Shard
	Limits       = limits.Limits
)

// DefaultLimits returns the limits that apply if none are configured.
func DefaultLimits() Limits { return limits.Default() }
