// Package input keeps an import path that programs use to fill in quota.Limits.
//
// Deprecated: Use quota.Bytes.
package input

import "github.com/open-autoglm/autoglm/actors/format/parse"

// Bytes is a number of bytes.
type Bytes = parse.Bytes
