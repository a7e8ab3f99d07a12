package main

import (
	"strconv"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/open-autoglm/autoglm/actors/format/parse"
)

// inputValue is the value of a flag that people write in more ways than pflag reads.
type inputValue struct {
	pflag.Value
	plain func(text string) (string, error) // as pflag reads it
}

// Set reads what stands behind the flag.
func (v inputValue) Set(text string) error {
	plain, err := v.plain(text)
	if err != nil {
		return err
	}
	return v.Value.Set(plain)
}

// readAsInput has the whole numbers and durations of all flags of a command, and of those below it, read by package parse.
func readAsInput(cmd *cobra.Command) {
	wrap := func(f *pflag.Flag) {
		if _, done := f.Value.(inputValue); done {
			return
		}
		switch f.Value.Type() {
		case "int", "int64", "uint", "uint64":
			f.Value = inputValue{f.Value, func(text string) (string, error) {
				n, err := parse.Integer(text)
				return strconv.FormatInt(n, 10), err
			}}
		case "duration":
			f.Value = inputValue{f.Value, func(text string) (string, error) {
				d, err := parse.Duration(text)
				return d.String(), err
			}}
			if f.DefValue == "0s" { // the help leaves out a default of 0 only
				f.DefValue = "0"
			}
		}
	}
	cmd.Flags().VisitAll(wrap)
	cmd.PersistentFlags().VisitAll(wrap)
	for _, sub := range cmd.Commands() {
		readAsInput(sub)
	}
}
