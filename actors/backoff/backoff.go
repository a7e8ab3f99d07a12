// Package backoff keeps an import path that programs use to fill in supervise.Options.
//
// Deprecated: Use supervise.ExponentialBackoff.
package backoff

import "github.com/open-autoglm/autoglm/actors/outbound/backoff"

// Exponential is a delay that doubles from Min to Max.
type Exponential = backoff.Exponential
