package openai

import (
	"reflect"

	"github.com/danielgtaylor/huma/v2"

	"github.com/open-autoglm/autoglm/actors/batch"
	"github.com/open-autoglm/autoglm/actors/file"
	"github.com/open-autoglm/autoglm/actors/format/tablefile"
)

// Describe adds the routes of files, uploads and batches to an OpenAPI document, with the types that they are read into
// and answered from.
func Describe(doc *huma.OpenAPI, d Deps) {
	s := scribe{doc}
	if d.Files != nil {
		s.files()
		s.uploads()
	}
	if d.Batches != nil {
		s.batches()
	}
}

type scribe struct{ doc *huma.OpenAPI }

var text = &huma.Schema{Type: "string"}

func (s scribe) of(v any) map[string]*huma.MediaType {
	return map[string]*huma.MediaType{"application/json": {Schema: s.doc.Components.Schemas.Schema(reflect.TypeOf(v), true, "")}}
}

// add describes one route; a nil body takes none.
func (s scribe) add(name, method, path, summary string, body, answer map[string]*huma.MediaType, params ...*huma.Param) {
	op := &huma.Operation{OperationID: "openai-" + name, Method: method, Path: path, Tags: []string{"openai"}, Summary: summary, Parameters: params,
		Responses: map[string]*huma.Response{"200": {Description: "Done", Content: answer}, "default": {Description: "An error in the format of OpenAI's API", Content: s.of(errorBody{})}}}
	if body != nil {
		op.RequestBody = &huma.RequestBody{Required: true, Content: body}
	}
	s.doc.AddOperation(op)
}

func named(what string) *huma.Param {
	return &huma.Param{Name: "id", In: "path", Required: true, Description: "The " + what + "'s id.", Schema: text}
}

func query(name, about string, schema *huma.Schema) *huma.Param {
	return &huma.Param{Name: name, In: "query", Description: about, Schema: schema}
}

func paged(limit int) []*huma.Param {
	lowest, highest := 1.0, float64(limit)
	return []*huma.Param{query("after", "Last id of the previous page.", text), query("limit", "Maximum number of entries in a page.", &huma.Schema{Type: "integer", Minimum: &lowest, Maximum: &highest})}
}

// multipartOf is a multipart body with one part of bytes.
func multipartOf(part string, fields map[string]*huma.Schema, required ...string) map[string]*huma.MediaType {
	all := map[string]*huma.Schema{part: {Type: "string", Format: "binary"}}
	for name, f := range fields {
		all[name] = f
	}
	return map[string]*huma.MediaType{"multipart/form-data": {Schema: &huma.Schema{Type: "object", Properties: all, Required: append(required, part)}}}
}

func idempotent(means string) *huma.Param {
	return &huma.Param{Name: "Idempotency-Key", In: "header", Description: means, Schema: text}
}

func (s scribe) files() {
	one := s.of(fileObject{})
	fields := map[string]*huma.Schema{"purpose": text, "expires_after[anchor]": {Type: "string", Enum: []any{"created_at"}}, "expires_after[seconds]": {Type: "integer"}}
	s.add("create-file", "POST", "/v1/files", "Upload a file of any size", multipartOf("file", fields, "purpose"), one, idempotent("Requests with the same key and file return the same file. Use it to repeat an upload after a timeout."))
	s.add("files", "GET", "/v1/files", "List files", nil, s.of(pageOf[fileObject]{}), append(paged(file.PageMax), query("purpose", "Only files with this purpose.", text),
		query("order", "Order by creation time.", &huma.Schema{Type: "string", Enum: []any{"asc", "desc"}}))...)
	s.add("file", "GET", "/v1/files/{id}", "Get a file's metadata", nil, one, named("file"))
	s.add("delete-file", "DELETE", "/v1/files/{id}", "Delete a file", nil, s.of(fileDeleted{}), named("file"))
	s.add("file-content", "GET", "/v1/files/{id}/content", "Get a file's content. For a running batch, the output contains the lines that have ended so far", nil,
		map[string]*huma.MediaType{"application/octet-stream": {Schema: &huma.Schema{Type: "string", Format: "binary"}}}, named("file"))
}

func (s scribe) uploads() {
	one := s.of(uploadObject{})
	s.add("create-upload", "POST", "/v1/uploads", "Start an upload in parts", s.of(uploadRequest{}), one, idempotent("Requests with the same key and body return the same upload."))
	s.add("upload-part", "POST", "/v1/uploads/{id}/parts", "Upload a part", multipartOf("data", nil), s.of(uploadPart{}), named("upload"))
	s.add("complete-upload", "POST", "/v1/uploads/{id}/complete", "Combine the parts into a file", s.of(completeRequest{}), one, named("upload"))
	s.add("cancel-upload", "POST", "/v1/uploads/{id}/cancel", "Cancel an upload and delete its parts", nil, one, named("upload"))
}

func formats() (all []any) {
	for _, f := range tablefile.Formats() {
		all = append(all, f)
	}
	return all
}

func (s scribe) batches() {
	one := s.of(batchObject{})
	key := idempotent("Requests with the same key and body return the same batch.")
	s.add("create-batch", "POST", "/v1/batches", "Create a batch from a file of requests", s.of(batchRequest{}), one, key)
	latest := query("latest", "Of a job, show only the newest run. Adds filename and row_counts.", &huma.Schema{Type: "boolean"})
	s.add("batches", "GET", "/v1/batches", "List batches, newest first", nil, s.of(pageOf[batchObject]{}),
		append(paged(batch.ListMax), latest)...)
	s.add("batch", "GET", "/v1/batches/{id}", "Get a batch with its progress", nil, one, named("batch"), latest)
	s.add("cancel-batch", "POST", "/v1/batches/{id}/cancel", "Cancel a batch", nil, one, named("batch"))
	s.add("pause-batch", "POST", "/v1/batches/{id}/pause", "Pause a batch", nil, one, named("batch"))
	s.add("resume-batch", "POST", "/v1/batches/{id}/resume", "Resume a paused batch", nil, one, named("batch"))
	s.add("rename-batch", "POST", "/v1/batches/{id}/name", "Rename a batch or a job", s.of(nameRequest{}), one, named("batch"))
	s.add("delete-batch", "DELETE", "/v1/batches/{id}", "Cancel and delete a batch, with all runs of its job", nil, s.of(deletedBatch{}),
		named("batch"))
	s.add("batch-budget", "POST", "/v1/batches/{id}/budget", "Change the budget of a batch", s.of(budgetRequest{}), one, named("batch"))
	s.add("batch-priority", "POST", "/v1/batches/{id}/priority", "Set the priority of lines that are not tasks yet", s.of(priorityRequest{}), one, named("batch"))
	file := map[string]*huma.MediaType{"application/octet-stream": {Schema: &huma.Schema{Type: "string", Format: "binary"}}}
	s.add("batch-content", "GET", "/v1/batches/{id}/content", "Get the table of a batch with the answers as columns, or the results of another batch as rows. While the batch runs, "+
		"cells without an answer are empty. The column errors has the reasons of failed cells", nil, file, named("batch"),
		query("format", "Default: the format of the input.", &huma.Schema{Type: "string", Enum: formats()}))
	lowest, highest := 0.0, float64(batch.PreviewMax)
	s.add("file-table", "GET", "/v1/files/{id}/table", "Get the columns and the first rows of a table", nil, s.of(batch.Preview{}),
		readParams(named("file"), query("rows", "Number of rows.",
			&huma.Schema{Type: "integer", Minimum: &lowest, Maximum: &highest, Default: batch.PreviewRows}))...)
	s.add("retry-batch", "POST", "/v1/batches/{id}/retry", "Create a batch from the lines that did not complete", nil, one, named("batch"), key)
	s.doc.Paths["/v1/batches/{id}/retry"].Post.RequestBody = &huma.RequestBody{Content: s.of(retryRequest{})}
	s.jobs()
}

// readParams adds the parameters that say how a file is read.
func readParams(others ...*huma.Param) []*huma.Param {
	return append(others,
		query("sheet", "Sheet of a workbook. Default: the first visible one with text.", text),
		query("encoding", "Character set of a text file. Default: it is detected.", text),
		query("header_row", "Row with the column names, from 1. Default: a guess.", &huma.Schema{Type: "integer", Minimum: new(0.0)}),
		query("no_header", "The first row is data.", &huma.Schema{Type: "boolean"}))
}

// rowParams are the parameters of a page of rows.
func rowParams(id *huma.Param) []*huma.Param {
	lowest, highest, flag := 0.0, float64(batch.RowsMax), &huma.Schema{Type: "boolean"}
	states, position := &huma.Schema{Type: "string"}, &huma.Schema{Type: "integer", Minimum: &lowest}
	for _, state := range batch.RowFilters {
		states.Enum = append(states.Enum, state)
	}
	return []*huma.Param{id,
		query("offset", "Position of the first row among the sorted rows that match, from 0.", position),
		query("after", "Instead of offset and sort: number of the row before the first one.", position),
		query("limit", "Number of rows.", &huma.Schema{Type: "integer", Minimum: &lowest, Maximum: &highest, Default: batch.RowsDefault}),
		query("sort", "Column by which the rows are sorted. Empty cells come last.", text),
		query("desc", "Sort in descending order.", flag),
		query("state", "Only rows in this state, or with a doubtful answer.", states),
		query("search", "Only rows with this text in a cell, in any letter case.", text),
		query("column", "The column for search or value.", text),
		query("value", "Only rows with exactly this text in the column.", text),
		query("counts", "Count all rows by their state.", flag),
		query("summary", "Describe the values of each column.", flag),
		query("prompts", "Add the prompt and the task of each answer.", flag)}
}

func (s scribe) jobs() {
	lowest, flag := 0.0, &huma.Schema{Type: "boolean"}
	s.add("batch-rows", "GET", "/v1/batches/{id}/rows", "Get rows of the table of a batch, with the state of each cell",
		nil, s.of(batch.RowPage{}), rowParams(named("batch"))...)
	s.add("file-rows", "GET", "/v1/files/{id}/rows", "Get rows of an uploaded table",
		nil, s.of(batch.RowPage{}), readParams(rowParams(named("file"))...)...)
	s.add("batch-evaluation", "GET", "/v1/batches/{id}/evaluation", "Score a table job against its known answers",
		nil, s.of(batch.Evaluation{}), named("batch"),
		query("compare", "Id of another job on the same rows. Repeat the parameter for further jobs.", text),
		query("tolerance", "A number is right within this distance, like 0.5 or 2%.", text),
		query("wrong_rows", "Number of wrong rows that are listed for each column.",
			&huma.Schema{Type: "integer", Minimum: &lowest, Maximum: new(float64(batch.WrongRowsMax)), Default: batch.WrongRowsDefault}))
	s.add("correct-cells", "POST", "/v1/batches/{id}/cells", "Set cells of a table job or ask for them again, and start another run",
		s.of(correctRequest{}), s.of(batchObject{}), named("batch"))
	s.add("estimate-table", "POST", "/v1/files/{id}/estimate", "Count the rows and new questions of a table, and estimate time and cost",
		s.of(batch.Table{}), s.of(batch.Estimate{}), named("file"))
	s.add("new-prompts", "POST", "/v1/files/{id}/prompts", "List the prompts of a table that the answer cache lacks, as JSON Lines",
		s.of(batch.Table{}), map[string]*huma.MediaType{mediaOf[tablefile.JSONL]: s.of(batch.KnownAnswer{})["application/json"]},
		named("file"))
	s.add("import-answers", "POST", "/v1/answers", "Add answers to the answer cache", s.of(importRequest{}), s.of(importedObject{}))
	s.add("clear-answers", "DELETE", "/v1/answers", "Empty the answer cache", nil, s.of(clearedObject{}),
		query("corrections", "Delete corrections and examples too.", flag))
}
