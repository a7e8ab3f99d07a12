// Package recipe keeps the table objects of batches by name, for each tenant. A recipe is a
// resource without a driver, which a second save replaces.
//
// Left to others: the fields of a recipe and its YAML (package batch), and HTTP (node/api).
package recipe
