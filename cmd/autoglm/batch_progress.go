package main

import (
	"fmt"

	"github.com/open-autoglm/autoglm/actors/batch"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
	"github.com/open-autoglm/autoglm/node/api/client"
)

// batchProgress shows how far a batch is. While a job asks in rounds, its total is unknown, so the
// progress is that of the current round.
type batchProgress struct {
	app          *cli.App
	progress     *cli.Progress // nil until the first call of show
	ended, total int64
	round        string // label of the round that is shown, or ""
}

// show shows the round, or the other arguments if the round is nil.
func (p *batchProgress) show(round *client.Round, label string, ended, total int64) {
	current := ""
	if round != nil {
		current = roundLabel(round)
		label, ended, total = current, round.Ended, round.Lines
	}
	if p.progress == nil {
		p.progress = p.app.NewProgress(label, total)
	} else if current != p.round || total != p.total {
		p.progress.Restart(label, total)
		p.ended = 0
	}
	p.progress.Label(label)
	p.progress.Add(int(ended - p.ended))
	p.round, p.ended, p.total = current, ended, total
}

func (p *batchProgress) done() {
	if p.progress != nil {
		p.progress.Done()
	}
}

func roundLabel(r *client.Round) string {
	column := cli.Cut(cli.OneLine(r.Column), valueShown)
	switch r.Step {
	case batch.StepEmbedding:
		return column + ", embedding requests"
	case batch.StepFirstModel:
		return column + ", questions to the first model"
	case batch.StepModel:
		return fmt.Sprintf("%s, questions of round %d", column, r.Number)
	}
	return fmt.Sprintf("%s, %s of round %d", column, cli.OneLine(r.Step), r.Number)
}
