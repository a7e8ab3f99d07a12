package node

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"net/http"
	"net/http/httptest"
	"os"
	"reflect"
	"slices"
	"sort"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// settingType returns the Go type of a setting of a configuration struct, or nil.
func settingType(config reflect.Type, key string) reflect.Type {
	for field := range config.Fields() {
		name, squash, _ := strings.Cut(field.Tag.Get("koanf"), ",")
		rest, below := strings.CutPrefix(key, name+".")
		switch {
		case name == key:
			return field.Type
		case below || squash != "":
			if found := settingType(field.Type, rest); found != nil {
				return found
			}
		}
	}
	return nil
}

// extremesOf returns the extreme values of a setting that the configuration accepts, with the
// smallest first and the largest last. url is the value for settings that take one.
func extremesOf(t *testing.T, c *Config, key, url string) []string {
	accepted := func(text string) bool { _, err := c.With(map[string]string{key: text}); return err == nil }
	var values []string
	switch typ := settingType(reflect.TypeFor[Config](), key); {
	case typ == reflect.TypeFor[time.Duration]():
		values = numberExtremes("%dns", accepted)
	case typ == reflect.TypeFor[[]EngineConfig]():
		values = []string{EngineNone, "", `[{"url":"echo","concurrency":1,"timeout":"1ns"}]`}
	case typ.Kind() == reflect.Bool:
		values = []string{"false", "true"}
	case typ.Kind() == reflect.Float64:
		values = slices.Concat([]string{"-1.7e308", "5e-324", "NaN"}, numberExtremes("%d", accepted), []string{"1.7e308", "+Inf"})
	case typ.ConvertibleTo(reflect.TypeFor[float64]()):
		values = append(numberExtremes("%d", accepted), fmt.Sprint(uint64(math.MaxUint64)))
	default: // These are texts and lists. The node's own value is accepted in any case.
		values = []string{"", "debug", c.Texts()[key], "error", PrioritiesWeighted, "default=0.001", "default=1000", url,
			strings.Repeat("x", 256)}
	}
	values = slices.Compact(slices.DeleteFunc(values, func(text string) bool { return !accepted(text) }))
	require.NotEmpty(t, values, "no value of %s is accepted: add one above", key)
	return values
}

// numberExtremes returns the lowest number, -1, 0, and the smallest and the largest positive number
// that is accepted.
func numberExtremes(format string, accepted func(string) bool) []string {
	text := func(n int) string { return fmt.Sprintf(format, n) }
	values := []string{text(math.MinInt64), text(-1), text(0)}
	for good := 1; good > 0; good *= 2 {
		if !accepted(text(good)) {
			continue
		}
		smallest, largest := 1+sort.Search(good-1, func(i int) bool { return accepted(text(1 + i)) }), math.MaxInt64
		if !accepted(text(largest)) {
			largest = good + sort.Search(largest-good, func(i int) bool { return !accepted(text(good + i + 1)) })
		}
		return append(values, text(smallest), text(largest))
	}
	return values
}

// change makes a revision through the API, and waits as the command line does. It returns whether
// the node has applied the revision.
func (l *locked) change(method, path string, body any) (applied bool) {
	l.t.Helper()
	revision := l.ask(l.root, method, path, body, http.StatusOK)["revision"]
	view := l.ask(l.root, "GET", fmt.Sprintf("/v1/config?revision=%v&wait=30s", revision), nil, http.StatusOK)
	return view["nodes"].([]any)[0].(map[string]any)["revision"] == revision
}

// TestExtremeSettingsCanBeReverted sets each dynamic setting to its extremes on a node with keys,
// where the audit log is written first. It then sets all of them at once, and restarts the node.
func TestExtremeSettingsCanBeReverted(t *testing.T) {
	if testing.Short() {
		t.Skip("it makes several hundred changes")
	}
	receiver := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(receiver.Close)
	l := bootLocked(t, nil)
	c := l.n.cfg
	own := c.Texts()
	smallest, largest := map[string]string{}, map[string]string{}
	addIfAccepted := func(all map[string]string, key, value string) {
		all[key] = value
		if _, err := c.With(all); err != nil { // Some settings limit each other.
			delete(all, key)
		}
	}
	submit := func(l *locked) int {
		status, _, _ := l.do(l.root, "POST", "/v1/tasks", "application/json", []byte(`{"prompt": "p"}`))
		return status
	}
	for _, key := range slices.Sorted(maps.Keys(own)) {
		values := extremesOf(t, &c, key, receiver.URL)
		addIfAccepted(smallest, key, values[0])
		addIfAccepted(largest, key, values[len(values)-1])
		for i, value := range values {
			applied := l.change("PATCH", "/v1/config", map[string]any{"set": map[string]string{key: value}})
			require.True(t, applied || key == "engines", "%s=%s is not applied", key, value) // An engine can fail its test request.
			submit(l)                                                                        // The node uses the value, and may refuse.
			if i%2 == 0 {
				applied = l.change("PATCH", "/v1/config", map[string]any{"unset": []string{key}})
			} else {
				applied = l.change("POST", "/v1/config/revert", map[string]any{"revision": 0})
			}
			require.True(t, applied, "%s=%s is not reverted", key, value)
			require.Equal(t, own, l.n.settings().Texts())
		}
	}
	for _, all := range []map[string]string{smallest, largest} {
		delete(all, "engines")
		require.True(t, l.change("PATCH", "/v1/config", map[string]any{"set": all}))
		http.DefaultClient.CloseIdleConnections() // The node would wait for them for http.stop_grace.
		halt(t, l.n)
		l.n = boot(t, c)
		require.NotEqual(t, own, l.n.settings().Texts())
		require.True(t, l.change("POST", "/v1/config/revert", map[string]any{"revision": 0}))
		require.Equal(t, own, l.n.settings().Texts())
		require.Equal(t, http.StatusCreated, submit(l))
	}
}

// TestAReserveAboveTheDiskCanBeUnset also covers a data directory without the node's own copy of
// the settings, as after a restore.
func TestAReserveAboveTheDiskCanBeUnset(t *testing.T) {
	l := bootLocked(t, nil)
	task := json.RawMessage(`{"prompt": "p"}`)
	require.True(t, l.change("PATCH", "/v1/config", map[string]any{"set": map[string]string{"disk_reserve": "900TiB"}}))
	l.ask(l.root, "POST", "/v1/tasks", task, http.StatusInsufficientStorage)

	halt(t, l.n)
	require.NoError(t, os.Remove(l.n.dataPath(revisionFile)))
	l.n = boot(t, l.n.cfg)
	l.ask(l.root, "GET", "/v1/config?revision=1&wait=30s", nil, http.StatusOK)
	l.ask(l.root, "POST", "/v1/tasks", task, http.StatusInsufficientStorage)

	require.True(t, l.change("PATCH", "/v1/config", map[string]any{"unset": []string{"disk_reserve"}}))
	l.ask(l.root, "POST", "/v1/tasks", task, http.StatusCreated)
}

// TestSettingsChangeWhileAllRequestsAreTaken has a stream use the only request that is allowed.
func TestSettingsChangeWhileAllRequestsAreTaken(t *testing.T) {
	l := bootLocked(t, nil)
	require.True(t, l.change("PATCH", "/v1/config", map[string]any{"set": map[string]string{"http.requests_max": "1"}}))
	req, err := http.NewRequestWithContext(t.Context(), "GET", "http://"+l.n.HTTPAddr()+"/v1/results?follow=true", nil)
	require.NoError(t, err)
	req.Header.Set("Authorization", "Bearer "+l.root)
	stream, err := http.DefaultClient.Do(req)
	require.NoError(t, err)
	defer stream.Body.Close()
	require.Equal(t, http.StatusOK, stream.StatusCode)
	l.ask(l.root, "GET", "/v1/status", nil, http.StatusTooManyRequests)

	require.True(t, l.change("POST", "/v1/config/revert", map[string]any{"revision": 0}))
	l.ask(l.root, "GET", "/v1/status", nil, http.StatusOK)
}
