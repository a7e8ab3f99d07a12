package feedactor_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/broker"
	"github.com/open-autoglm/autoglm/actors/feed"
)

// request sends messages whose correlation ids are their bodies.
func (f *fixture) request(replyTo string, bodies ...string) {
	var all []broker.Record
	for _, b := range bodies {
		all = append(all, broker.Record{Body: []byte(b), Headers: []broker.Header{{Name: broker.HeaderReplyTo, Value: replyTo}, {Name: broker.HeaderCorrelation, Value: b}}})
	}
	f.server.Send(f.topic, all...)
}

// repliesAfterFailover: the next owner answers requests that were acknowledged already.
func repliesAfterFailover(t *testing.T, f *fixture) {
	f.server.Create("answers")
	f.request("nobody", "unheard")
	f.request("answers", "hello", "{}", "large", "deleted")
	f.create(f.def)
	require.Contains(t, string(f.read("answers", 1)[0].Body), "no field", "an invalid request does not wait for the others")
	f.until("s", func(s feed.State) bool { return s.Tasks == 4 && s.Behind == 0 && len(s.Requests) == 4 })
	f.moved()
	close(f.answered)
	f.until("s", func(s feed.State) bool { return len(s.Requests) == 0 })
	got := map[string]string{}
	for _, m := range f.read("answers", 4) {
		got[header(m, broker.HeaderCorrelation)] = string(m.Body)
	}
	require.Contains(t, got["hello"], `"answer":"ask hello"`)
	require.Contains(t, got["{}"], `"state":"failed"`)
	require.Contains(t, got["large"], `"truncated":true`)
	require.Contains(t, got["deleted"], "no such task")
}

// tooManyRequests stay at the broker until others are answered.
func tooManyRequests(t *testing.T, f *fixture) {
	const n = feed.RequestsMax + 500
	f.server.Create("many")
	f.request("many", texts(0, n)...)
	f.create(f.def)
	s := f.until("s", func(s feed.State) bool { return s.Error != nil })
	require.Contains(t, s.Error.Message, "requests_max")
	require.Less(t, len(f.prompts()), n)
	close(f.answered)
	f.read("many", n)
	once(t, f.yard, texts(0, n))
}
