package collection

import (
	"context"
	"strings"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Limits of a search.
const (
	LimitDefault = 8       // passages
	LimitMax     = 100     // passages
	QueryMax     = 8 << 10 // bytes
)

// Passage is a part of a document that a search has found.
type Passage struct {
	ID     string  `json:"id"` // stays the same while the passage's file is unchanged
	Title  string  `json:"title"`
	Text   string  `json:"text"`
	Source string  `json:"source"` // the name under which the file was added
	Page   int     `json:"page"`   // from 1; 0 if the format has no pages
	Score  float64 `json:"score"`  // comparable only within one search
}

// Found is the result of a search, with the best passage first.
type Found struct {
	Passages []Passage `json:"passages"`
	Note     string    `json:"note,omitempty"` // why embeddings were not used, or only in part
}

// Searcher is the service that a node offers to tools and table jobs. Its methods use the tenant of
// their context. For a missing collection they return an error of the kind fault.NotFound.
type Searcher interface {
	// Search returns at most limit passages. A limit of 0 means LimitDefault.
	Search(ctx context.Context, name, query string, limit int) (Found, error)

	// Version returns a text that changes with the documents of the collection, and when the
	// collection is deleted and created again.
	Version(ctx context.Context, name string) (string, error)
}

// CheckSearch refuses a query or a limit that no collection accepts.
func CheckSearch(query string, limit int) error {
	const op = "collection.search"
	switch {
	case strings.TrimSpace(query) == "":
		return fault.New(fault.Invalid, op, "query", "is empty").WithRemedy("give a question or some words")
	case len(query) > QueryMax:
		return fault.New(fault.Invalid, op, "query", "has %d bytes; the limit is %d", len(query), QueryMax).WithRemedy("shorten it")
	case limit < 0 || limit > LimitMax:
		return fault.New(fault.Invalid, op, "limit", "is %d: use 1 to %d", limit, LimitMax)
	}
	return nil
}
