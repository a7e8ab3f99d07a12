// Package limits has the settings that bound the HTTP server. The server and package config both
// import it, so that the settings do not depend on the server.
package limits

import (
	"errors"
	"time"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Limits bounds what clients can make the server hold. Each is named in the refusal that
// it causes. Default has the values used when nothing is configured.
// A ListsMax of 0 means the default.
type Limits struct {
	RequestsMax    int           `koanf:"requests_max" doc:"Maximum number of parallel requests, including streams. Further ones are refused with status 429." dynamic:"true"`
	StreamsMax     int           `koanf:"streams_max" doc:"Maximum number of parallel long requests (streams, results, events, waits). Further ones are refused with status 429." dynamic:"true"`
	BodyMax        int64         `koanf:"body_max" doc:"Maximum size of a JSON body in bytes. Streams have no limit." dynamic:"true"`
	BodiesMax      int64         `koanf:"bodies_max" doc:"Maximum total size in bytes of JSON bodies and stream lines that are being read. Further requests wait. The minimum is twice body_max." dynamic:"true"`
	ArrayMax       int           `koanf:"array_max" doc:"Maximum number of tasks in a JSON array. Streams have no limit." dynamic:"true"`
	LineMax        int           `koanf:"line_max" doc:"Maximum size of a line of a stream in bytes. Longer lines are rejected; the others are accepted." dynamic:"true"`
	ChunkLines     int           `koanf:"chunk_lines" doc:"Number of lines of a stream that are stored in one write." dynamic:"true"`
	ChunkBytes     int           `koanf:"chunk_bytes" doc:"Maximum size in bytes of such a write. A single line may be longer." dynamic:"true"`
	ChunkAge       time.Duration `koanf:"chunk_age" doc:"Maximum time to collect lines for a write." dynamic:"true"`
	ChunksInFlight int           `koanf:"chunks_in_flight" doc:"Maximum number of parallel writes for one stream." dynamic:"true"`
	StreamRetry    time.Duration `koanf:"stream_retry" doc:"How long a stream waits for a busy node before its lines are rejected." dynamic:"true"`
	ReadTimeout    time.Duration `koanf:"read_timeout" doc:"Time limit for the headers of a request, and also for its body. It does not apply to streams."`
	WriteTimeout   time.Duration `koanf:"write_timeout" doc:"Time limit for a client to receive one part of a response."`
	StreamIdle     time.Duration `koanf:"stream_idle" doc:"Time without data after which a stream of tasks is closed." dynamic:"true"`
	WaitMax        time.Duration `koanf:"wait_max" doc:"Maximum value of the parameter wait." dynamic:"true"`
	StopGrace      time.Duration `koanf:"stop_grace" doc:"How long a stopping node continues to answer after it reports that it is not ready, so that clients can switch to another node. It is shorter if no client is connected." dynamic:"true"`
	Heartbeat      time.Duration `koanf:"heartbeat" doc:"Interval at which an idle stream of results or events sends a sign of life." dynamic:"true"`
	ResultsPoll    time.Duration `koanf:"results_poll" doc:"Interval at which followed results check for new ones." dynamic:"true"`

	ListsMax int64 `koanf:"lists_max" doc:"Memory in bytes for lists, results and downloads. Further requests wait. 0: 128 MiB." dynamic:"true"`
}

// Default fits a node with a few GB of memory.
func Default() Limits {
	return Limits{
		RequestsMax: 4096, StreamsMax: 1024,
		BodyMax: 32 << 20, BodiesMax: 128 << 20, ListsMax: listsDefault, ArrayMax: 10_000,
		LineMax: 8 << 20, ChunkLines: 512, ChunkBytes: 4 << 20, ChunkAge: 20 * time.Millisecond, ChunksInFlight: 4,
		StreamRetry: 30 * time.Second,
		ReadTimeout: time.Minute, WriteTimeout: time.Minute, StreamIdle: 10 * time.Minute,
		WaitMax: 5 * time.Minute, StopGrace: time.Second, Heartbeat: 15 * time.Second, ResultsPoll: 200 * time.Millisecond,
	}
}

// Validate names the first limit that cannot work.
func (l Limits) Validate() error {
	var errs []error
	for _, v := range []struct {
		name     string
		val, min int64
	}{
		{"requests_max", int64(l.RequestsMax), 1}, {"streams_max", int64(l.StreamsMax), 1},
		{"body_max", l.BodyMax, 1 << 10}, {"bodies_max", l.BodiesMax, 1 << 10}, {"array_max", int64(l.ArrayMax), 1}, {"line_max", int64(l.LineMax), 1 << 10},
		{"chunk_lines", int64(l.ChunkLines), 1}, {"chunk_bytes", int64(l.ChunkBytes), 1 << 10},
		{"chunk_age", int64(l.ChunkAge), 0}, {"chunks_in_flight", int64(l.ChunksInFlight), 1},
		{"stream_retry", int64(l.StreamRetry), 0}, {"read_timeout", int64(l.ReadTimeout), int64(time.Second)},
		{"write_timeout", int64(l.WriteTimeout), int64(time.Second)}, {"stream_idle", int64(l.StreamIdle), int64(time.Second)},
		{"wait_max", int64(l.WaitMax), 0}, {"stop_grace", int64(l.StopGrace), 0}, {"heartbeat", int64(l.Heartbeat), int64(10 * time.Millisecond)},
		{"results_poll", int64(l.ResultsPoll), int64(time.Millisecond)}, {"lists_max", l.ListsMax, 0},
	} {
		if v.val < v.min {
			errs = append(errs, fault.New(fault.Invalid, "config", "http."+v.name, "is %d", v.val).WithRemedy("use %d or more", v.min))
		}
	}
	return errors.Join(errs...)
}
