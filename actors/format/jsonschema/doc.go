// Package jsonschema holds answers against JSON schemas, at a cost that has an end whatever the schema and the answer are.
//
//	text ─► values (at most valuesMax) ─► check: one subschema at one value ─► the library: type, enum, pattern, … of that value alone
//	                                        │ each such visit is remembered, and paid for from stepsMax
//	                                        └► $ref, anyOf, properties, items, … ─► check
//
// The library's own walk cannot be stopped, takes 2^depth steps where two branches go into the same property, and keeps an error for each: an answer of
// some hundred bytes took a node with it. So this package walks, and the library, which knows the keywords, sees one value at a time. What is met twice is
// looked at once, so that schemas of expressions and trees, which branch like that, are still checked in no time.
//
// The package also reads a schema for requests: Describe tells it to a model, and StrictHolds
// checks the rules of OpenAI's strict mode.
package jsonschema
