package hub

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/engine/process"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// workerReport is one line of the output of "glm-worker convert".
type workerReport struct {
	Quant               string
	Done, Total         int64
	Quantizing          bool
	Error, Kind, Remedy string
}

// conversionBytes is an upper bound of the disk space for the result and the temporary files of a
// conversion. It assumes two bytes for each weight in the safetensors.
func conversionBytes(weights int64, quant string) int64 {
	q8 := weights * 17 / 32
	switch quant {
	case "Q8_0":
		return q8
	case "F16":
		return weights
	}
	return weights + q8 // llama.cpp quantises a temporary file in F16
}

// runWorker converts the folder from to the file to, and returns the quantisation of the result. If
// to is empty, it only checks that the model can be converted, which needs no weights.
func (p *pull) runWorker(ctx context.Context, from, to string) (quant string, err error) {
	worker, err := p.findWorker(ctx)
	if err != nil {
		return "", err
	}
	cmd := exec.CommandContext(ctx, worker, "convert", "--parent-stdin", "--from="+from, "--to="+to, "--quant="+p.ref.quant)
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { // the worker reads files of strangers, and needs no secrets
		passed := []string{"PATH=", "LD_", "GOMAXPROCS=", "GOMEMLIMIT="}
		return !slices.ContainsFunc(passed, func(s string) bool { return strings.HasPrefix(v, s) })
	})
	var log []byte // the start of the worker's standard error
	cmd.Stderr = writerFunc(func(b []byte) (int, error) {
		const logBytesMax = 1 << 10
		log = append(log, b[:min(len(b), logBytesMax-len(log))]...)
		return len(b), nil
	})
	_, stdinErr := cmd.StdinPipe() // the worker exits when this process does
	stdout, stdoutErr := cmd.StdoutPipe()
	if err := errors.Join(stdinErr, stdoutErr); err != nil {
		return "", err
	}
	if err := cmd.Start(); err != nil {
		return "", failure(fault.NotFound, p.ref, "cannot start glm-worker to convert the model: %s", err.Error()).
			WithRemedy("name the glm-worker of this version with --worker")
	}
	var refusal workerReport
	for reports := json.NewDecoder(stdout); ; {
		var r workerReport
		if reports.Decode(&r) != nil {
			break
		}
		switch {
		case r.Error != "":
			refusal = r
		case r.Quant != "":
			quant = r.Quant
		case r.Quantizing:
			p.report(Quantizing, 0, 0)
		default:
			p.report(Converting, r.Done, r.Total)
		}
	}
	_ = stdout.Close() // a program that prints something else must not block
	switch err = cmd.Wait(); {
	case ctx.Err() != nil:
		return "", ctx.Err()
	case fault.KindNamed(refusal.Kind) == fault.NoSpace:
		return "", p.diskFull()
	case refusal.Error != "":
		p.unusable = slices.Contains([]fault.Kind{fault.Refused, fault.Corrupt}, fault.KindNamed(refusal.Kind))
		return "", failure(fault.KindNamed(refusal.Kind), p.ref, "%s", refusal.Error).WithRemedy("%s", refusal.Remedy)
	case err != nil || !quantSuffix.MatchString("model:"+quant):
		return "", failure(fault.Unknown, p.ref, "%s did not convert the model (%s): %q", worker, cmd.ProcessState, bytes.TrimSpace(log)).
			WithRemedy("check that glm-worker has the version of autoglm and enough memory, or %s", useGGUF)
	}
	return quant, nil
}

func (p *pull) findWorker(ctx context.Context) (worker string, err error) {
	switch {
	case p.options.Worker != "":
		return p.options.Worker, nil
	case p.options.FindWorker != nil:
		worker, err = p.options.FindWorker(ctx)
	default:
		worker, err = process.FindWorker()
	}
	if err != nil && ctx.Err() == nil {
		return "", failure(fault.NotFound, p.ref, "the model must be converted by glm-worker: %s", fault.Plain(err)).
			WithRemedy("install glm-worker next to autoglm, or %s", useGGUF)
	}
	return worker, err
}
