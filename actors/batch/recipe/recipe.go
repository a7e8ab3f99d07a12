package recipe

import (
	"bytes"
	"context"
	"encoding/json"
	"time"

	"github.com/open-autoglm/autoglm/actors/batch"
	"github.com/open-autoglm/autoglm/actors/entity"
	"github.com/open-autoglm/autoglm/actors/entity/driver"
	"github.com/open-autoglm/autoglm/actors/entity/resource"
	"github.com/open-autoglm/autoglm/actors/entity/resource/resourceactor"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Limits of saved recipes.
const (
	CountMax = 200       // for each tenant
	BytesMax = 256 << 10 // of one recipe, as compact JSON
)

// Recipe is the state of a name, and also the event that replaces that state. A deleted recipe has
// no Table.
type Recipe struct {
	Name    string          `json:"name,omitempty"`
	Table   json.RawMessage `json:"table,omitempty"`
	Columns []string        `json:"columns,omitempty"` // that the questions fill
	SavedAt time.Time       `json:"saved_at,omitzero"`
}

// New checks a name and a table object, and returns them as a Recipe.
func New(name string, table []byte) (r Recipe, err error) {
	const op = "recipe.save"
	if !resource.IsName(name) {
		return r, resource.InvalidName(op, name)
	}
	t, err := batch.ReadRecipe(table)
	if err != nil {
		return r, err
	}
	q, err := t.Parse()
	if err != nil {
		return r, err
	}
	for _, c := range q.Added() {
		r.Columns = append(r.Columns, c.Name)
	}
	r.Name = name
	if r.Table, err = json.Marshal(t); len(r.Table) > BytesMax {
		return r, fault.New(fault.TooLarge, op, "table", "has %d bytes as JSON; the limit of a saved recipe is %d", len(r.Table), BytesMax).
			WithRemedy("shorten its questions or schemas, or keep it in a file")
	}
	return r, err
}

// Apply implements resourceactor.State.
func (Recipe) Apply(next Recipe) (Recipe, error) { return next, nil }

// Wake implements resourceactor.State. A recipe has no timer.
func (Recipe) Wake() time.Time { return time.Time{} }

// save is the message that creates or replaces a recipe.
type save struct {
	Recipe Recipe `json:"recipe"`
}

// Event implements resourceactor.Creation.
func (m save) Event(c *entity.Context[Recipe, Recipe]) (Recipe, error) {
	m.Recipe.SavedAt = c.Now().UTC()
	return m.Recipe, nil
}

// Same implements resourceactor.Creation.
func (m save) Same(r Recipe) bool { return bytes.Equal(m.Recipe.Table, r.Table) }

var spec = &resourceactor.Spec[Recipe, Recipe]{
	Name: "recipe", Index: "recipes", Max: CountMax, PerTenant: true, Periodic: true, Replaces: true, Create: save{},
	Phase: func(r Recipe) resource.Phase {
		if r.Table == nil {
			return resource.Deleted
		}
		return resource.Running
	},
	Change: func(Recipe, resource.Phase, time.Time) Recipe { return Recipe{} }, // The only change is a deletion.
}

// Store has the recipes of all tenants. Its methods use the tenant of their context. It is safe for
// concurrent use, and needs no Start.
type Store struct {
	*resourceactor.Manager[Recipe, Recipe]
	router *cluster.Router
	gate   func() error
}

// NewStore returns the Store of a node. gate refuses a save while a node does not know recipes.
func NewStore(router *cluster.Router, now entity.Clock, gate func() error) *Store {
	return &Store{resourceactor.New(spec, router, now, driver.Options{}), router, gate}
}

// Create saves a recipe that New has returned. It replaces a recipe with the same name.
func (s *Store) Create(ctx context.Context, r Recipe) (Recipe, error) {
	if err := s.gate(); err != nil {
		return Recipe{}, err
	}
	_, err := s.Get(ctx, r.Name)
	if fault.KindOf(err) == fault.NotFound {
		var rows []cluster.IndexRow
		if rows, err = s.router.Newest(ctx, tenant.Index(spec.Index, tenant.From(ctx)), nil, CountMax, nil); len(rows) >= CountMax {
			err = fault.New(fault.Conflict, "recipe.save", "", "there are %d recipes, which is the maximum", CountMax).
				WithRemedy("delete one: autoglm recipe list")
		}
	}
	if err != nil {
		return Recipe{}, err
	}
	return s.Add(ctx, r.Name, save{r})
}

// Table returns a recipe as the table of a batch. The table uses the answer cache.
func (s *Store) Table(ctx context.Context, name string) (*batch.Table, error) {
	r, err := s.Get(ctx, name)
	if fault.KindOf(err) == fault.NotFound {
		return nil, fault.New(fault.Invalid, "recipe.get", "recipe", "is %.80q, which is not a saved recipe", name).
			WithRemedy("save it with autoglm recipe save, or see the names with autoglm recipe list")
	}
	if err != nil {
		return nil, err
	}
	t, err := batch.ReadRecipe(r.Table)
	if err == nil {
		t.Reuse = t.Reuse || !t.Fresh
	}
	return t, err
}
