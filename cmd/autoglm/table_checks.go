package main

import (
	"slices"

	"github.com/open-autoglm/autoglm/actors/batch"
	"github.com/open-autoglm/autoglm/actors/format/parse"
	"github.com/open-autoglm/autoglm/actors/format/tablefile"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
)

// addChecks gives each --check to the question that fills the first new column that it names.
func addChecks(t *batch.Table, checks []string) error {
	for _, check := range checks {
		c, err := parse.ReadCondition(check, "--check")
		if err != nil {
			return err
		}
		at := -1
		for i := 0; i < len(c.Names) && at < 0; i++ {
			at = slices.IndexFunc(t.Questions, func(q batch.Question) bool { return tablefile.Find(filledBy(q), c.Names[i]) >= 0 })
		}
		if at < 0 {
			return cli.Usage("--check %q names no column that a question fills: write it like '{zip} is not empty'", check)
		}
		if q := &t.Questions[at]; !slices.Contains(q.Checks, check) {
			q.Checks = append(q.Checks, check)
		}
	}
	return nil
}
