package engine

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/engine/enginetest"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// speak returns the client of a fake engine.
func speak(t *testing.T, p enginetest.Profile) (*enginetest.Engine, *HTTP) {
	e := enginetest.New(p, nil)
	h, err := NewHTTP(HTTPOptions{URL: e.Start(t), APIKey: p.Key, Headers: p.Header})
	require.NoError(t, err)
	t.Cleanup(h.Close)
	return e, h
}

// TestWhatEachEngineSays is classed alike, in whose words ever.
func TestWhatEachEngineSays(t *testing.T) {
	image := `{"messages":[{"role":"user","content":[{"type":"image_url","image_url":{"url":"data:image/png;base64,AA=="}}]}]}`
	for _, p := range enginetest.Profiles() {
		model := p.Models[0].ID
		chat := &Request{Model: model, Messages: ask("one two").Messages, MaxTokens: 5}
		whole := func(endpoint, body string) *Request {
			return &Request{Model: model, Endpoint: endpoint, Raw: json.RawMessage(`{"model":"` + model + `",` + body[1:])}
		}
		for _, c := range []struct {
			is   enginetest.Condition
			ask  *Request
			want []fault.Kind
			free bool
		}{
			{enginetest.Healthy, chat, []fault.Kind{0}, false},
			{enginetest.TooLong, chat, []fault.Kind{fault.TooLarge}, false},
			{enginetest.MaxTokens, chat, []fault.Kind{fault.TooLarge, fault.Invalid}, false},
			{enginetest.Filtered, chat, []fault.Kind{0}, false}, // with what came before
			{enginetest.Thinking, chat, []fault.Kind{fault.Invalid}, false},
			{enginetest.Interrupted, chat, []fault.Kind{fault.Unavailable}, p.Cut != ""},
			{enginetest.Interrupted, whole(task.EndpointChat, `{"messages":[{"role":"user","content":"one two"}]}`), []fault.Kind{fault.Unavailable}, p.Cut != ""},
			{enginetest.NoImages, whole(task.EndpointChat, image), []fault.Kind{fault.Invalid}, false},
			{enginetest.NoEmbeddings, whole(task.EndpointEmbeddings, `{"input":"x"}`), []fault.Kind{fault.NotFound, fault.Invalid}, false},
			{enginetest.BatchTooSmall, whole(task.EndpointEmbeddings, `{"input":"x"}`), []fault.Kind{fault.TooLarge, fault.Invalid, fault.NotFound}, false},
		} {
			if c.is == enginetest.TooLong && p.Truncate {
				continue // it says nothing: see TestAnEngineThatTruncates
			}
			t.Run(p.Name+"/"+c.is.String(), func(t *testing.T) {
				e, h := speak(t, p)
				finish := ""
				if c.is == enginetest.Interrupted {
					finish = p.Cut
				}
				e.Set(enginetest.State{Is: c.is, Finish: finish})
				_, err := h.Do(t.Context(), c.ask)
				require.Contains(t, c.want, fault.KindOf(err), "%v", err)
				_, free := errors.AsType[*task.Refusing](err)
				require.Equal(t, c.free, free, "%v", err)
				require.Equal(t, c.is == enginetest.Interrupted, BadAnswer(err), "%v", err)
			})
		}
	}
}

// TestOddEnginesAnswer: nothing beside the answer loses it.
func TestOddEnginesAnswer(t *testing.T) {
	for name, change := range map[string]func(*enginetest.Profile){
		"decimal counts": func(p *enginetest.Profile) { p.Count = enginetest.Decimal },
		"quoted counts":  func(p *enginetest.Profile) { p.Count = enginetest.Quoted },
		"empty error":    func(p *enginetest.Profile) { p.Extra = map[string]any{"error": map[string]any{}} },
		"streams":        func(p *enginetest.Profile) { p.Stream = true },
		"picky": func(p *enginetest.Profile) {
			p.Refuses = []enginetest.Refusal{enginetest.NoZeroTemperature, enginetest.NoMaxTokens}
		},
		"streams all the same": func(p *enginetest.Profile) {
			p.Stream = true
			p.Refuses = []enginetest.Refusal{{Param: "stream", Message: "Unknown parameter: 'stream'."}}
		},
		"gateway": func(p *enginetest.Profile) { p.Header = map[string]string{"X-Team": "data"} },
	} {
		for _, p := range enginetest.Profiles() {
			change(&p)
			t.Run(name+"/"+p.Name, func(t *testing.T) {
				_, h := speak(t, p)
				for range 2 {
					r, err := h.Do(t.Context(), &Request{Model: p.Models[0].ID, Messages: ask("one two").Messages, MaxTokens: 500})
					require.NoError(t, err)
					require.NotEmpty(t, r.Text)
					if name != "streams all the same" { // few say in a stream what it took
						require.NotZero(t, r.PromptTokens)
					}
				}
			})
		}
	}
}

// TestAnEngineThatTruncates is found out by its count; those that read all are not suspected.
func TestAnEngineThatTruncates(t *testing.T) {
	long := ask(strings.Repeat("The invoice of March was paid. ", 2000))
	for _, p := range enginetest.Profiles() {
		if !p.Truncate {
			p.Context = 1 << 20
		}
		_, h := speak(t, p)
		long.Model = p.Models[0].ID
		r, err := h.Do(t.Context(), long)
		require.NoError(t, err)
		require.Equal(t, p.Truncate, truncated(long, r) != "", "%s: %d tokens", p.Name, r.PromptTokens)
	}
}
