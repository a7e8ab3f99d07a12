package wire

import (
	"encoding/json"
	"time"
)

// Recipe is the table object of a batch that is saved under a name.
type Recipe struct {
	Name    string          `json:"name" required:"false" readOnly:"true"`
	Table   json.RawMessage `json:"table,omitempty" doc:"The table object of POST /v1/batches. A list of recipes omits it."`
	Columns []string        `json:"columns,omitempty" readOnly:"true" doc:"Columns that its questions fill."`
	SavedAt time.Time       `json:"saved_at,omitzero" required:"false" readOnly:"true"`
}

// Recipes are all recipes of a tenant, by name.
type Recipes struct {
	Recipes []Recipe `json:"recipes" nullable:"false"`
}
