package main

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/open-autoglm/autoglm/actors/batch/columns"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
)

// parameterFlags are the flags that say how a model answers.
type parameterFlags struct {
	cmd         *cobra.Command
	maxTokens   int
	temperature float64
	effort      string
	params      []string
}

func (p *parameterFlags) add(cmd *cobra.Command) {
	p.cmd = cmd
	f := cmd.Flags()
	f.IntVar(&p.maxTokens, "max-tokens", 0, "maximum `number` of tokens of an answer, including the model's thinking")
	f.Float64Var(&p.temperature, "temperature", 0, "sampling temperature, a `number` from 0 to 2 (default: that of the engine, usually 0)")
	f.StringVar(&p.effort, "reasoning-effort", "", "`level` of thinking before the answer: "+strings.Join(task.ReasoningEfforts(), ", "))
	f.StringArrayVar(&p.params, "param", nil, "further field of the request to the engine, as `KEY=VALUE` like top_k=20; repeatable")
	cli.Complete(cmd, "reasoning-effort", task.ReasoningEfforts()...)
}

// read returns the values of the flags, or an error that names the invalid one.
func (p *parameterFlags) read() (v columns.Parameters, err error) {
	v.MaxTokens, v.ReasoningEffort = p.maxTokens, p.effort
	if p.cmd.Flags().Changed("temperature") {
		if !(p.temperature >= 0 && p.temperature <= 2) {
			return v, cli.Usage("--temperature is %v: use a number from 0 to 2", p.temperature)
		}
		v.Temperature = &p.temperature
	}
	if err = cli.NotNegative("max-tokens", p.maxTokens); err != nil {
		return v, err
	}
	if err = task.CheckReasoningEffort(p.effort, "--reasoning-effort"); err != nil {
		return v, err
	}
	if v.Params, err = cli.Params(p.params); err != nil {
		return v, err
	}
	return v, task.CheckParams(v.Params, "--param")
}
