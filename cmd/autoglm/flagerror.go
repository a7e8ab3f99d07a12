package main

import (
	"errors"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/open-autoglm/autoglm/actors/format/parse"
)

// flagError says what is wrong with a flag's value in a user's words: pflag shows what Go's parsers said.
func flagError(cmd *cobra.Command, err error) error {
	text := err.Error()
	if flag, ok := strings.CutPrefix(text, "unknown flag: --"); ok {
		var names []string
		cmd.Flags().VisitAll(func(f *pflag.Flag) { names = append(names, f.Name) })
		if near := parse.Nearest(flag, names); near != "" {
			text += " (did you mean --" + near + "?)"
		}
		return errors.New(text)
	}
	for said, use := range map[string]string{": strconv.ParseUint:": "use a whole number, 0 or more", ": strconv.ParseFloat:": "use a number", ": strconv.ParseBool:": "use true or false"} {
		if head, rest, found := strings.Cut(text, said); found {
			if strings.Contains(rest, "out of range") {
				use = "the number is too large"
			}
			return errors.New(head + ": " + use)
		}
	}
	return err
}
