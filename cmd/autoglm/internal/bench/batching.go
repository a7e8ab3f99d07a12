package bench

import (
	"bytes"
	"cmp"
	"context"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	batchingAtOnce = 32
	freeTextTokens = 48
	tableRows      = 96
	peerTableRows  = 24 // The peer gets one at a time, so fewer rows give the same rate.
)

// workload is a kind of chat request.
type workload struct {
	name         string
	alone, batch int // requests that are sent one at a time, and batchingAtOnce at a time
	fields       func(ticket) map[string]any
	judged       bool // The answer is JSON with the topic.
}

var workloads = []workload{
	{"free text", 2, 32, func(t ticket) map[string]any {
		const system = "Write a friendly reply to the customer."
		return map[string]any{"messages": messages(system, t), "max_tokens": freeTextTokens, "ignore_eos": true}
	}, false},
	{"choice", 12, 64, func(t ticket) map[string]any {
		schema := map[string]any{"type": "object", "properties": map[string]any{"topic": map[string]any{"enum": topicNames()}},
			"required": []string{"topic"}, "additionalProperties": false}
		system := "Answer in JSON with the topic of the message: " + strings.Join(topicNames(), ", ") + "."
		return map[string]any{"messages": messages(system, t), "max_tokens": 32,
			"response_format": map[string]any{"type": "json_schema", "json_schema": map[string]any{"name": "topic", "schema": schema}}}
	}, true},
}

func messages(system string, t ticket) []map[string]string {
	return []map[string]string{{"role": "system", "content": system}, {"role": "user", "content": t.text}}
}

// pace is what one engine did with some tickets.
type pace struct{ perSecond, right float64 }

// batchingBench measures the embedded engine through a node, and the peer directly.
func (r *runner) batchingBench(ctx context.Context, dir string) (out []reading, err error) {
	flags := []string{"--engine", engineEmbedded}
	if r.o.model != "" {
		flags = append(flags, "--model", r.o.model)
	}
	return r.onNodeOf(flags, func(ctx context.Context, n *node) ([]reading, error) {
		servers := []string{"http://" + n.addr}
		if r.o.peer != "" {
			servers = append(servers, strings.TrimSuffix(strings.TrimRight(r.o.peer, "/"), "/v1"))
		}
		for _, w := range workloads {
			var alone, batch []pace
			for _, server := range servers {
				speeds, err := w.measure(ctx, server)
				if err != nil {
					return nil, fmt.Errorf("bench.batching: %s at %s: %w", w.name, server, err)
				}
				alone, batch = append(alone, speeds[0]), append(batch, speeds[1])
			}
			out = append(out, compared(w.name+", one at a time", "requests/s", alone, false)...)
			out = append(out, compared(fmt.Sprintf("%s, %d at once", w.name, batchingAtOnce), "requests/s", batch, w.judged)...)
		}
		table, err := r.tableSpeeds(ctx, filepath.Join(dir, "peer"), n)
		return append(out, compared("table job", "rows/s", table, true)...), err
	})(ctx, dir)
}

// compared returns the figures of the embedded engine, and of the peer if there is one.
func compared(what, unit string, speeds []pace, judged bool) (out []reading) {
	for i, s := range speeds {
		who := what + [...]string{": embedded", ": peer"}[i]
		if out = append(out, reading{figure: who, value: s.perSecond, unit: unit}); judged {
			out = append(out, reading{figure: who + ", right", value: 100 * s.right, unit: "%"})
		}
	}
	if len(speeds) == 2 {
		ratio := speeds[0].perSecond / speeds[1].perSecond
		out = append(out, reading{figure: what + ": embedded against peer", value: ratio, unit: "times"})
	}
	return out
}

// measure returns the speeds with one request at a time and with many, after one that warms up.
func (w *workload) measure(ctx context.Context, server string) (speeds [2]pace, err error) {
	var models struct{ Data []struct{ ID string } }
	if err := exchange(ctx, http.MethodGet, server+"/v1/models", nil, &models); err != nil {
		return speeds, err
	}
	if len(models.Data) == 0 {
		return speeds, errors.New("it serves no model")
	}
	ask := func(t ticket) (right bool, err error) {
		body := w.fields(t)
		body["model"], body["temperature"] = models.Data[0].ID, 0
		var answer struct {
			Choices []struct{ Message struct{ Content string } }
		}
		if err := exchange(ctx, http.MethodPost, server+"/v1/chat/completions", body, &answer); err != nil {
			return false, err
		}
		if len(answer.Choices) == 0 {
			return false, errors.New("its response has no answer")
		}
		var chosen struct{ Topic string }
		return json.Unmarshal([]byte(answer.Choices[0].Message.Content), &chosen) == nil && chosen.Topic == t.topic, nil
	}
	if _, err = askAll(tickets(1), 1, ask); err == nil {
		speeds[0], err = askAll(tickets(w.alone), 1, ask)
	}
	if err == nil {
		speeds[1], err = askAll(tickets(w.batch), batchingAtOnce, ask)
	}
	return speeds, err
}

func askAll(all []ticket, atOnce int, ask func(ticket) (bool, error)) (pace, error) {
	var next, right atomic.Int64
	var askers sync.WaitGroup
	errs, began := make([]error, atOnce), time.Now()
	for k := range atOnce {
		askers.Go(func() {
			for i := int(next.Add(1)); i <= len(all) && errs[k] == nil; i = int(next.Add(1)) {
				var ok bool
				if ok, errs[k] = ask(all[i-1]); ok {
					right.Add(1)
				}
			}
		})
	}
	askers.Wait()
	return pace{rate(len(all), time.Since(began)), float64(right.Load()) / float64(len(all))}, cmp.Or(errs...)
}

func exchange(ctx context.Context, method, url string, body, answer any) error {
	var sent bytes.Buffer
	if body != nil {
		if err := json.NewEncoder(&sent).Encode(body); err != nil {
			return err
		}
	}
	req, err := http.NewRequestWithContext(ctx, method, url, &sent)
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	got, err := io.ReadAll(io.LimitReader(res.Body, 1<<20))
	if err != nil {
		return err
	}
	if res.StatusCode != http.StatusOK {
		return fmt.Errorf("status %d: %s", res.StatusCode, cut(got))
	}
	return json.Unmarshal(got, answer)
}

// tableSpeeds runs a table job on n. For the peer, a second node sends it the requests of the same
// job one at a time.
func (r *runner) tableSpeeds(ctx context.Context, dir string, n *node) ([]pace, error) {
	own, err := r.tableJob(ctx, n, tableRows)
	if err != nil || r.o.peer == "" {
		return []pace{own}, err
	}
	second, err := newNode(r.binary, dir, "--set", fmt.Sprintf("engines=[{url: %q, concurrency: 1}]", r.o.peer))
	if err != nil {
		return nil, err
	}
	defer second.kill()
	if _, err := second.start(ctx); err != nil {
		return nil, err
	}
	peer, err := r.tableJob(ctx, second, peerTableRows)
	return []pace{own, peer}, err
}

// tableJob times the command autoglm table, after a job of one row has cached the instruction.
func (r *runner) tableJob(ctx context.Context, n *node, rows int) (s pace, err error) {
	for _, rows := range []int{1, rows} {
		all, table := tickets(rows), "text\n"
		for _, t := range all {
			table += `"` + t.text + "\"\n"
		}
		cmd := exec.CommandContext(ctx, r.binary, "table", "-", "--server", "http://"+n.addr, "--system", longInstruction(),
			"--ask", "{text}", "--columns", "topic: "+strings.Join(topicNames(), "|"))
		var progress bytes.Buffer
		cmd.Stdin, cmd.Stderr = strings.NewReader(table), &progress
		began := time.Now()
		answered, err := cmd.Output()
		s = pace{perSecond: rate(rows, time.Since(began))}
		records, unread := csv.NewReader(bytes.NewReader(answered)).ReadAll()
		if err = cmp.Or(err, unread); err != nil || len(records) != rows+1 {
			return s, fmt.Errorf("bench.batching: the table job failed: %w\n%s", cmp.Or(err, io.ErrUnexpectedEOF), cut(progress.Bytes()))
		}
		for i, t := range all {
			if slices.Contains(records[i+1], t.topic) {
				s.right += 1 / float64(rows)
			}
		}
	}
	return s, nil
}
