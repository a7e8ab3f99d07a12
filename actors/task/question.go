package task

import (
	"encoding/json"
	"strconv"
	"strings"
)

// Citation is a passage that an answer rests on. The model was shown its text.
type Citation struct {
	ID     string `json:"id" doc:"Id of the passage in its collection."`
	Title  string `json:"title"`
	Source string `json:"source" doc:"Name under which the file was added."`
	Page   int    `json:"page" doc:"Page, from 1. 0: the format has no pages."`
	Text   string `json:"text" doc:"The passage as the model read it. An ellipsis marks omitted text."`
}

// String names the place of the passage, like "Leave (handbook.pdf, page 3)".
func (c Citation) String() string {
	place := c.Source
	if c.Page > 0 {
		place += ", page " + strconv.Itoa(c.Page)
	}
	if c.Title == "" || c.Title == c.Source {
		return place
	}
	return c.Title + " (" + place + ")"
}

// Evidence is the JSON in Answer.Details of the answer to a question about a collection.
type Evidence struct {
	Citations []Citation `json:"citations"` // empty if no answer was found
}

// Citations returns the citations of the answer to the prompt, if the task names a collection.
func (r *Record) Citations() []Citation {
	var e Evidence
	if r.Spec == nil || r.Spec.Collection == "" || len(r.Answers) == 0 || json.Unmarshal(r.Answers[0].Details, &e) != nil {
		return nil
	}
	return e.Citations
}

// QuestionMax bounds the prompt of a task with a collection, in bytes. It is a search query.
const QuestionMax = 8 << 10

func (s *Spec) validateQuestion() error {
	switch {
	case s.Collection == "":
		return nil
	case len(s.Collection) > IDMax:
		return InvalidField("collection", "has %d bytes, the limit is %d", len(s.Collection), IDMax)
	case strings.TrimSpace(s.Prompt) == "":
		return InvalidField("prompt", "is missing: a task with a collection needs its question in prompt")
	case len(s.Prompt) > QuestionMax:
		return InvalidField("prompt", "has %d bytes; the limit for a question about a collection is %d", len(s.Prompt), QuestionMax)
	case s.Report != nil || s.DataURL != "":
		return InvalidField("collection", "cannot be combined with report or data_url").
			WithRemedy("use a loop step with the tools search and sql")
	case len(s.Steps) == 0 && (s.Checks != nil || len(s.Confidence) > 0): // The flow writes the last answer.
		return InvalidField("collection", "cannot be combined with checks or confidence").
			WithRemedy("remove them, or ask a second question about the answer")
	}
	return nil
}
