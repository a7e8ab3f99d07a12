package schedule

import (
	"bytes"
	"encoding/json"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Job is the table job that a schedule starts at each of its times.
type Job struct {
	Recipe      string `json:"recipe" doc:"Name of a saved recipe. Each run uses its current version."`
	InputFileID string `json:"input_file_id,omitempty" doc:"Id of an uploaded table, instead of data_url."`
	DataURL     string `json:"data_url,omitempty" doc:"http(s) or file URL of a table. It is downloaded for each run."`
	CallbackURL string `json:"callback_url,omitempty" doc:"URL that is notified when the batch of a run has ended."`
}

// URLs returns a task with the URLs of the job, because the rules of tasks apply to them.
func (j *Job) URLs() *task.Spec {
	return &task.Spec{Prompt: "x", DataURL: j.DataURL, CallbackURL: j.CallbackURL}
}

func (j *Job) validate() error {
	switch {
	case j.Recipe == "":
		return fault.New(fault.Invalid, "schedule.create", "job.recipe", "is missing").WithRemedy("name a saved recipe")
	case (j.InputFileID == "") == (j.DataURL == ""):
		return fault.New(fault.Invalid, "schedule.create", "job", "needs one table").WithRemedy("set either input_file_id or data_url")
	}
	return j.URLs().Validate()
}

// plainState is a State without its methods for JSON.
type plainState State

// MarshalJSON puts the state of a schedule with a Job into a list. A node that does not know jobs
// then refuses the snapshot. Otherwise it would drop the Job, and crash on the missing task.
func (s State) MarshalJSON() ([]byte, error) {
	if s.Plan != nil && s.Plan.Job != nil {
		return json.Marshal([]plainState{plainState(s)})
	}
	return json.Marshal(plainState(s))
}

// UnmarshalJSON reads both forms of MarshalJSON.
func (s *State) UnmarshalJSON(b []byte) error {
	if bytes.HasPrefix(b, []byte("[")) {
		return json.Unmarshal(b, &[1]*plainState{(*plainState)(s)})
	}
	return json.Unmarshal(b, (*plainState)(s))
}
