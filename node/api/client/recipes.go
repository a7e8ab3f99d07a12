package client

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"

	"github.com/open-autoglm/autoglm/node/api/wire"
)

func recipePath(name string) string { return "/v1/recipes/" + url.PathEscape(name) }

// SaveRecipe saves a table object under a name. It replaces a recipe with that name.
func (c *Client) SaveRecipe(ctx context.Context, name string, table json.RawMessage) (*wire.Recipe, error) {
	out := new(wire.Recipe)
	return out, c.call(ctx, "client.recipe", http.MethodPut, recipePath(name), wire.Recipe{Name: name, Table: table}, out)
}

// Recipes returns all recipes by name, without their tables.
func (c *Client) Recipes(ctx context.Context) ([]wire.Recipe, error) {
	var out wire.Recipes
	err := c.call(ctx, "client.recipes", http.MethodGet, "/v1/recipes", nil, &out)
	return out.Recipes, err
}

// Recipe returns one recipe.
func (c *Client) Recipe(ctx context.Context, name string) (*wire.Recipe, error) {
	out := new(wire.Recipe)
	return out, c.call(ctx, "client.recipe", http.MethodGet, recipePath(name), nil, out)
}

// DeleteRecipe deletes a recipe. Its batches and answers stay.
func (c *Client) DeleteRecipe(ctx context.Context, name string) error {
	return c.call(ctx, "client.recipe", http.MethodDelete, recipePath(name), nil, nil)
}
