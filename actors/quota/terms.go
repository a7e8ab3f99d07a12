package quota

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/open-autoglm/autoglm/actors/format/parse"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Bytes is a number of bytes. In JSON it can also be a text such as "50GB".
type Bytes = parse.Bytes

// Limits are what a tenant, or its tasks of some priorities, may have; 0 is no limit.
type Limits struct {
	Running           int   `json:"running,omitempty" yaml:"running,omitempty" doc:"Maximum number of tasks that run at the same time in the whole cluster. Further tasks wait." minimum:"0"`
	TokensPerMinute   int   `json:"tokens_per_minute,omitempty" yaml:"tokens_per_minute,omitempty" doc:"Maximum number of tokens of prompts and answers per minute. Further tasks wait." minimum:"0"`
	RequestsPerMinute int   `json:"requests_per_minute,omitempty" yaml:"requests_per_minute,omitempty" doc:"Maximum number of submitted tasks per minute. Further ones are refused with status 429. Lines of a batch do not count." minimum:"0"`
	Queued            int   `json:"queued,omitempty" yaml:"queued,omitempty" doc:"Maximum number of tasks that have not ended. Further ones are refused with status 429. Lines of a batch count, but are not refused." minimum:"0"`
	Bytes             Bytes `json:"bytes,omitempty" yaml:"bytes,omitempty" doc:"Maximum number of stored bytes, as a number or as text like 50GB: prompts and results of tasks, and files. Further tasks and files are refused with status 429. Results of accepted tasks and lines of a batch count, but are not refused." minimum:"0"`

	TokensPerDay   int64  `json:"tokens_per_day,omitempty" yaml:"tokens_per_day,omitempty" doc:"Cap on the tokens of a day in UTC. At the cap, tasks wait." minimum:"0"`
	TokensPerMonth int64  `json:"tokens_per_month,omitempty" yaml:"tokens_per_month,omitempty" doc:"Cap on the tokens of a calendar month in UTC. At the cap, tasks wait." minimum:"0"`
	CostPerDay     string `json:"cost_per_day,omitempty" yaml:"cost_per_day,omitempty" doc:"Cap on the cost of a day in UTC, like 12.50 USD. Only engines with a price in this currency get the tenant's tasks."`
	CostPerMonth   string `json:"cost_per_month,omitempty" yaml:"cost_per_month,omitempty" doc:"Cap on the cost of a calendar month in UTC, in the same currency as cost_per_day."`
}

// Class limits the tasks of some priorities, beside what limits all of the tenant's.
type Class struct {
	Priorities      string `json:"priorities" yaml:"priorities" doc:"Priorities of the class, like 0-2, 9 or high-normal. high is 2, normal 5, low 8."`
	Running         int    `json:"running,omitempty" yaml:"running,omitempty" minimum:"0"`
	TokensPerMinute int    `json:"tokens_per_minute,omitempty" yaml:"tokens_per_minute,omitempty" minimum:"0"`
}

// Terms is the quota of one tenant.
type Terms struct {
	Tenant  string  `json:"tenant" yaml:"tenant"`
	Weight  float64 `json:"weight,omitempty" yaml:"weight,omitempty" doc:"Fair-share weight compared with other tenants that have waiting tasks. 0: the value in scheduling.weights, or 1." minimum:"0"`
	Hard    Limits  `json:"hard,omitzero" yaml:"hard,omitempty"`
	Classes []Class `json:"classes,omitempty" yaml:"classes,omitempty"`
	Over    string  `json:"over,omitempty" yaml:"over,omitempty" doc:"What happens to a new task while running or tokens_per_minute is used up: queue (the default) or reject with status 429." enum:"queue,reject"`
}

// Values of Over.
const (
	Queue  = "queue"
	Reject = "reject"
)

const (
	ClassesMax = 10
	numberMax  = 1_000_000_000
	bytesMax   = 1 << 53
	weightMin  = 0.001
	weightMax  = 1000
	// TermsMax is how many tenants may have quotas.
	TermsMax = 4096
)

// Check refuses what no quota may be.
func (s *Terms) Check() error {
	bad := func(field, format string, args ...any) error {
		return fault.New(fault.Invalid, "quota.check", field, format, args...)
	}
	if err := tenant.Check(s.Tenant); err != nil {
		return err
	}
	for field, n := range map[string]int{"hard.running": s.Hard.Running, "hard.tokens_per_minute": s.Hard.TokensPerMinute,
		"hard.requests_per_minute": s.Hard.RequestsPerMinute, "hard.queued": s.Hard.Queued} {
		if n < 0 || n > numberMax {
			return bad(field, "is %d: use 0 (no limit) to %d", n, numberMax)
		}
	}
	if s.Hard.Bytes < 0 || s.Hard.Bytes > bytesMax {
		return bad("hard.bytes", "is %d: use 0 (no limit) to %d", s.Hard.Bytes, bytesMax)
	}
	if _, err := s.Hard.parseCaps(); err != nil {
		return err
	}
	switch {
	case s.Weight != 0 && !(s.Weight >= weightMin && s.Weight <= weightMax):
		return bad("weight", "is %g: use %g to %d, or 0 for the value in scheduling.weights", s.Weight, weightMin, weightMax)
	case !slices.Contains([]string{"", Queue, Reject}, s.Over):
		return bad("over", "is %.20q: use %s or %s", s.Over, Queue, Reject)
	case len(s.Classes) > ClassesMax:
		return bad("classes", "has %d entries, the limit is %d", len(s.Classes), ClassesMax)
	}
	for i, c := range s.Classes {
		if _, _, err := c.span(); err != nil {
			return bad(fmt.Sprintf("classes[%d].priorities", i), "is %.20q: use a priority from 0 to %d, or high, normal or low, or a range like 0-2", c.Priorities, task.PriorityMax)
		}
		if c.Running < 0 || c.Running > numberMax || c.TokensPerMinute < 0 || c.TokensPerMinute > numberMax {
			return bad(fmt.Sprintf("classes[%d]", i), "has a limit outside of 0 to %d", numberMax)
		}
		if slices.ContainsFunc(s.Classes[:i], func(o Class) bool { return o.Priorities == c.Priorities }) {
			return bad(fmt.Sprintf("classes[%d].priorities", i), "is %s, which is also in another class: merge the two classes", c.Priorities)
		}
	}
	return nil
}

// Has tells whether a priority is in the class.
func (c Class) Has(priority int) bool {
	from, to, err := c.span()
	return err == nil && from <= priority && priority <= to
}

// span returns the first and last priority of a class.
func (c Class) span() (from, to int, err error) {
	a, b, two := strings.Cut(c.Priorities, "-")
	if !two {
		b = a
	}
	first, err := task.ParsePriority(a)
	if err != nil {
		return 0, 0, err
	}
	last, err := task.ParsePriority(b)
	if err == nil && first > last {
		err = fmt.Errorf("out of range")
	}
	return int(first), int(last), err
}

// Numbered is the terms with classes that name priorities by numbers, as they are kept: a node of the version before knows no words.
func (s Terms) Numbered() Terms {
	s.Classes = slices.Clone(s.Classes)
	for i, c := range s.Classes {
		from, to, err := c.span()
		switch {
		case err != nil || !strings.ContainsFunc(c.Priorities, unicode.IsLetter): // Check says what is wrong
		case from == to:
			s.Classes[i].Priorities = strconv.Itoa(from)
		default:
			s.Classes[i].Priorities = fmt.Sprintf("%d-%d", from, to)
		}
	}
	return s
}

// String is a line for people.
func (s Terms) String() string {
	var parts []string
	add := func(n int, what string) {
		if n > 0 {
			parts = append(parts, fmt.Sprintf("%s %d", what, n))
		}
	}
	if s.Weight > 0 {
		parts = append(parts, fmt.Sprintf("weight %g", s.Weight))
	}
	add(s.Hard.Running, "running")
	add(s.Hard.TokensPerMinute, "tokens per minute")
	add(s.Hard.RequestsPerMinute, "requests per minute")
	add(s.Hard.Queued, "queued")
	add(int(s.Hard.Bytes), "bytes")
	for _, c := range s.Hard.Caps() {
		parts = append(parts, c.String())
	}
	for _, c := range s.Classes {
		parts = append(parts, c.String())
	}
	if s.Over == Reject {
		parts = append(parts, "over: reject")
	}
	if len(parts) == 0 {
		return "no limit"
	}
	return strings.Join(parts, ", ")
}

// String is a line for people.
func (c Class) String() string {
	text := "priority " + c.Priorities + ":"
	if c.Running > 0 {
		text += fmt.Sprintf(" running %d", c.Running)
	}
	if c.TokensPerMinute > 0 {
		text += fmt.Sprintf(" tokens per minute %d", c.TokensPerMinute)
	}
	return text
}
