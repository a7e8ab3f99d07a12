// Package searchtool is the step {"search": {...}}, which returns passages of a collection.
//
// The decision: the collection is fixed text, and only the query is a template. So neither a
// document nor an answer can make a task read another collection.
//
// Left to others: storage and ranking (actors/collection).
package searchtool
