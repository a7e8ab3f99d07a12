package api

import (
	"context"
	"net/http"

	"github.com/danielgtaylor/huma/v2"

	"github.com/open-autoglm/autoglm/actors/batch"
	"github.com/open-autoglm/autoglm/actors/batch/recipe"
	"github.com/open-autoglm/autoglm/actors/format/parse"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/node/api/wire"
)

// Recipes is what the routes of recipes need of the node; *recipe.Store is one.
type Recipes = resources[recipe.Recipe, recipe.Recipe]

// WithRecipes serves /v1/recipes.
func WithRecipes(x Recipes) Option { return func(s *Server) { s.recipes = x } }

type recipeInput struct {
	Name string `path:"name" maxLength:"63" doc:"Name of the recipe."`
}

func (in recipeInput) target() (tenantName, name string) { return "", in.Name }

func (s *Server) recipeRoutes(mux *http.ServeMux, api huma.API) {
	r := &resourceRoutes[recipe.Recipe, recipe.Recipe, wire.Recipe]{server: s, noun: "recipe", store: s.recipes,
		view: func(_ context.Context, saved *recipe.Recipe) (wire.Recipe, error) { return wire.Recipe(*saved), nil }}
	mux.HandleFunc("PUT /v1/recipes/{name}", s.saveRecipe)
	put := r.operation("save", "PUT", "", "Save a recipe", "Replaces a recipe with this name. Batches that exist do not change.")
	put.Parameters = []*huma.Param{{Name: "name", In: "path", Required: true, Schema: &huma.Schema{Type: "string"},
		Description: "1 to 63 of a-z, 0-9, - and _; it starts with a letter or digit."}}
	documentBody[wire.Recipe, wire.Recipe](api, &put, "200", "The recipe")
	huma.Register(api, huma.Operation{OperationID: "list-recipes", Method: "GET", Path: "/v1/recipes", Tags: []string{"recipes"},
		Summary: "List recipes", Errors: []int{503}},
		func(ctx context.Context, _ *struct{}) (*resourceOutput[wire.Recipes], error) {
			all, err := r.list(ctx, tenant.From(ctx))
			for i := range all {
				all[i].Table = nil
			}
			return &resourceOutput[wire.Recipes]{wire.Recipes{Recipes: all}}, err
		})
	registerGetAndDelete[recipeInput](api, r, resourceDocs{
		get: "Get a recipe", delete: "Its batches and answers are kept. Runs of schedules that name it fail."})
}

func (s *Server) saveRecipe(w http.ResponseWriter, r *http.Request) {
	var given wire.Recipe
	var saved recipe.Recipe
	body, err := s.readBody(w, r, batch.RecipeBytesMax)
	if err == nil {
		if err = parse.Read(body, &given, parse.Form{Name: "a recipe", Like: `{"table":{"questions":[...]}}`}); err != nil {
			err = inputProblem(err)
		}
	}
	if err == nil {
		saved, err = recipe.New(r.PathValue("name"), given.Table)
	}
	if err == nil {
		err = s.changeFor(r.Context(), "recipe.save", "", saved.Name, func(ctx context.Context) (err error) {
			saved, err = s.recipes.Create(ctx, saved)
			return err
		})
	}
	if err != nil {
		s.refuse(w, r, err)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	writeJSON(w, wire.Recipe(saved))
}
