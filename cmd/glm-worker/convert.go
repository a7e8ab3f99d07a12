package main

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"

	"github.com/open-autoglm/autoglm/cmd/glm-worker/convert"
	"github.com/open-autoglm/autoglm/cmd/glm-worker/llama"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// convertReport is one line of JSON on the standard output of "glm-worker convert". Package hub
// reads these lines.
type convertReport struct {
	Quant      string `json:"quant,omitempty"` // the quantisation of the result, in the first line
	Done       int64  `json:"done,omitempty"`  // bytes of weights that are converted
	Total      int64  `json:"total,omitempty"`
	Quantizing bool   `json:"quantizing,omitempty"` // llama.cpp has begun to quantise the converted weights
	Error      string `json:"error,omitempty"`
	Kind       string `json:"kind,omitempty"` // of the error
	Remedy     string `json:"remedy,omitempty"`
}

// runConvert is the subcommand "glm-worker convert". It returns the exit code.
func runConvert(args []string, stdout, stderr io.Writer) int {
	f := flag.NewFlagSet("glm-worker convert", flag.ContinueOnError)
	f.SetOutput(stderr)
	from := f.String("from", "", "`folder` with config.json, a tokenizer and safetensors (required)")
	to := f.String("to", "", "new GGUF `file`; without it, only the settings and the tokenizer are checked")
	quant := f.String("quant", "", "`quantisation`, such as Q4_K_M (default: Q8_0; F16 for an embedding model)")
	parentStdin := f.Bool("parent-stdin", false, "exit when standard input ends: a parent keeps the other end open")
	if err := f.Parse(args); errors.Is(err, flag.ErrHelp) {
		return exitOK
	} else if err != nil {
		return exitRefused
	}
	if *from == "" || f.NArg() > 0 {
		fmt.Fprintln(stderr, "usage: glm-worker convert --from FOLDER [--to FILE] [--quant QUANTISATION]")
		return exitRefused
	}
	slog.SetDefault(newLogger("text", stderr))
	if *parentStdin {
		watchParent(true)
	}
	lines := json.NewEncoder(stdout)
	report := func(r convertReport) { _ = lines.Encode(r) } // a parent that is gone needs no report
	err := convertFolder(*from, *to, strings.ToUpper(*quant), report)
	if err == nil {
		return exitOK
	}
	kind := fault.KindOf(err)
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		kind = fault.NoSpace
	}
	report(convertReport{Error: fault.Plain(err), Kind: kind.String(), Remedy: fault.RemedyOf(err)})
	return exitFailed
}

// convertFolder leaves no file behind if it fails, and never replaces one.
func convertFolder(from, to, quant string, report func(convertReport)) (err error) {
	model, err := convert.Open(from)
	if err != nil {
		return err
	}
	switch {
	case quant == "" && model.Embeds(): // such models are small, and their vectors should match those of other programs
		quant = "F16"
	case quant == "":
		quant = "Q8_0"
	}
	fileType, known := llama.Quantizations[quant]
	if !known && quant != "F16" {
		return fault.New(fault.Invalid, "convert", "", "safetensors cannot be converted to %q", quant).
			WithRemedy("use one of F16, %s", strings.Join(slices.Sorted(maps.Keys(llama.Quantizations)), ", "))
	}
	report(convertReport{Quant: quant})
	if to == "" {
		return nil
	}

	out, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return err
	}
	defer func() {
		if err = errors.Join(err, out.Close()); err != nil {
			_ = os.Remove(to)
		}
	}()
	switch progress := reportEachPercent(report); quant {
	case "F16":
		err = model.Write(out, convert.F16, progress)
	case "Q8_0":
		err = model.Write(out, convert.Q8, progress)
	default:
		err = writeThroughF16(model, to, fileType, report)
	}
	if err != nil {
		return err
	}
	if err := llama.CheckLoads(to); err != nil {
		return fault.New(fault.Refused, "convert", "", "llama.cpp cannot load the converted model: %w", err).
			WithRemedy("name a repository with a GGUF file of this model")
	}
	return out.Sync()
}

// writeThroughF16 lets llama.cpp quantise a temporary F16 file.
func writeThroughF16(model *convert.Model, to string, fileType int, report func(convertReport)) error {
	temporary, err := os.OpenFile(to+".f16", os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return err
	}
	defer os.Remove(temporary.Name())
	if err := errors.Join(model.Write(temporary, convert.F16, reportEachPercent(report)), temporary.Close()); err != nil {
		return err
	}
	report(convertReport{Quantizing: true})
	if err := llama.Quantize(temporary.Name(), to, fileType); err != nil {
		return fault.New(fault.Unknown, "convert", "", "llama.cpp cannot quantise the model: %w", err).
			WithRemedy("check the free disk space, or use Q8_0")
	}
	return nil
}

// reportEachPercent returns a function that several goroutines may call.
func reportEachPercent(report func(convertReport)) func(done, total int64) {
	var mu sync.Mutex
	var reported int64
	return func(done, total int64) {
		mu.Lock()
		defer mu.Unlock()
		if done-reported >= total/100 || done == total {
			reported = done
			report(convertReport{Done: done, Total: total})
		}
	}
}
