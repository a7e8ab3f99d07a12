package main

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/open-autoglm/autoglm/actors/sink"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
	"github.com/open-autoglm/autoglm/node/api/client"
	"github.com/open-autoglm/autoglm/node/api/wire"
)

const ofSinks = "results are written" // of a tenant, by its sinks

func newSink(app *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "sink", Short: "Write results continuously to a directory, S3, a database or a broker",
		Long: "A sink writes each result to a directory, an S3-compatible store, PostgreSQL, SQLite or a message broker. It runs on the nodes and\n" +
			"continues after restarts and failures of nodes and of the destination. For its guarantees, see docs/sinks.md.",
	}
	cli.Group(cmd)
	cmd.AddCommand(newSinkCreate(app), newSinkList(app),
		newNamed(app, ofSinks, "get", "Show a sink and its progress", "", func(ctx context.Context, c *client.Client, name string) error {
			return sinkShown(app)(c.Sink(ctx, name))
		}),
		newNamed(app, ofSinks, "watch", "Follow the progress of a sink", "Prints a line for each change, until Ctrl-C.", func(ctx context.Context, c *client.Client, name string) error {
			return watchSink(ctx, app, c, name)
		}),
		newNamed(app, ofSinks, "pause", "Pause a sink", "", func(ctx context.Context, c *client.Client, name string) error {
			return sinkShown(app)(c.SaySink(ctx, name, "pause"))
		}),
		newNamed(app, ofSinks, "resume", "Resume a paused sink", "", func(ctx context.Context, c *client.Client, name string) error {
			return sinkShown(app)(c.SaySink(ctx, name, "resume"))
		}),
		newNamed(app, ofSinks, "delete", "Delete a sink", "Data that it has written is kept.", func(ctx context.Context, c *client.Client, name string) error {
			return c.DeleteSink(ctx, name)
		}))
	return cmd
}

func newSinkCreate(app *cli.App) *cobra.Command {
	var d sink.Definition
	var metadata, headers []string
	var partition int
	var every time.Duration
	var whose string
	cmd := &cobra.Command{
		Use: "create NAME URL", Short: "Create a sink", Args: cobra.ExactArgs(2), ValidArgsFunction: cobra.NoFileCompletions,
		Long: "Creates a sink that writes to URL:\n" +
			"  file:///DIR                                     one file per batch of results; DIR must be below a folder of the setting sink.allowed_dirs\n" +
			"  s3://KEY_ID@BUCKET/PREFIX?endpoint=URL          one object per batch of results; the setting sink.allow must contain the endpoint's host\n" +
			"  postgres://USER@HOST/DATABASE[?sslmode=…]       one row per result; the setting sink.allow must contain the host\n" +
			"  sqlite:///FILE                                  one row per result; FILE must be below a folder of sink.allowed_dirs\n" +
			"  kafka://[USER@]HOST/TOPIC                       one message per result; also amqp://, redis://, nats:// and rocketmq://, with the host in sink.allow\n" +
			"The nodes read the password, or the S3 secret access key, from the environment variable in --password-env, or from the file in\n" +
			"--password-file, which is in their folder sink.secrets_dir.\n" +
			"Repeating the same command changes nothing.",
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			d.Name, d.URL, d.Every = args[0], args[1], task.Duration(every)
			if d.Metadata, err = cli.Metadata(metadata); err != nil {
				return err
			}
			if d.Headers, err = messageHeaders(headers); err != nil {
				return err
			}
			if cmd.Flags().Changed("partition") {
				d.Partition = &partition
			}
			c, err := app.Client(client.WithTenant(whose))
			if err != nil {
				return err
			}
			return sinkShown(app)(c.CreateSink(cmd.Context(), d))
		},
	}
	app.ClientFlags(cmd)
	tenantFlag(cmd, &whose, ofSinks)
	f := cmd.Flags()
	f.StringVar(&d.Format, "format", "", "`format` of files: jsonl (the default), csv or parquet; of messages: json (the default), or text for only the answer")
	f.StringVar(&d.Key, "message-key", "", "`key` of each message, with fields like {task_id} or {metadata.NAME} (default for Kafka and RocketMQ: {task_id})")
	f.StringArrayVar(&headers, "header", nil, "header of each message, as `NAME=VALUE` with the fields of --message-key; repeatable")
	f.IntVar(&partition, "partition", 0, "`number` of the Kafka partition or RocketMQ queue for all messages (default: by the key)")
	f.StringVar(&d.Table, "table", "", "`name` of the database table (default autoglm_results)")
	f.StringVar(&d.PasswordEnv, "password-env", "", "environment `variable` of the nodes with the password; its name must start with SINK_")
	f.StringVar(&d.PasswordFile, "password-file", "", "`name` of a file with the password, in the nodes' folder sink.secrets_dir")
	f.IntVar(&d.Rows, "rows", 0, "maximum number of results in one file or transaction (default 10000 and 1000)")
	f.DurationVar(&every, "every", 0, "maximum `time` that a result waits for others (default 10s for files, 1s for databases and brokers)")
	f.StringVar(&d.State, "state", "", "only tasks that ended in this `state`")
	f.StringVar(&d.Model, "model", "", "only tasks for this `model`")
	f.StringArrayVar(&metadata, "metadata", nil, "only tasks with this metadata, as `KEY=VALUE`; repeatable")
	f.BoolVar(&d.Prompt, "prompt", false, "include the prompt of each result")
	f.StringVar(&d.From, "from", "", "first result: `start` (the default) for all existing results, end for only new ones, or a cursor")
	cli.Complete(cmd, "format", sink.FormatJSONL, sink.FormatCSV, sink.FormatParquet, sink.FormatJSON, sink.FormatText)
	cli.Complete(cmd, "state", "completed", "failed", "cancelled")
	cli.Complete(cmd, "from", sink.FromStart, sink.FromEnd)
	return cmd
}

// messageHeaders reads the values of --header.
func messageHeaders(pairs []string) (map[string]string, error) {
	all := map[string]string{}
	for _, pair := range pairs {
		name, value, ok := strings.Cut(pair, "=")
		if _, twice := all[name]; !ok || twice {
			return nil, cli.Usage("--header %q: use NAME=VALUE, and each name once", pair)
		}
		all[name] = value
	}
	return all, nil
}

func newSinkList(app *cli.App) *cobra.Command {
	header := []string{"TENANT", "SINK", "STATUS", "DELIVERED>", "LAG>", "URL", "ERROR"}
	return newResourceList(app, "sink", true, (*client.Client).Sinks, header, func(s *wire.Sink) []any {
		return []any{s.Tenant, s.Name, s.Status, s.Delivered, lag(s), cli.Cut(s.URL, 60), cli.Cut(trouble(s.Error), 80)}
	})
}

func lag(s *wire.Sink) string {
	if s.LagUnknown {
		return "unknown"
	}
	if s.Waiting == nil {
		return "0s"
	}
	return time.Duration(s.Lag * float64(time.Second)).Round(time.Second).String()
}

// trouble is an error on a line, "" for none.
func trouble(e *task.Failure) string {
	if e == nil {
		return ""
	}
	if e.Remedy != "" {
		return e.Message + " (" + e.Remedy + ")"
	}
	return e.Message
}

// sinkShown prints what a call answers, for people or whole.
func sinkShown(app *cli.App) func(*wire.Sink, error) error {
	return func(s *wire.Sink, err error) error {
		if err != nil {
			return err
		}
		if app.JSON() {
			return app.PrintJSON(s)
		}
		var w strings.Builder
		line := func(name string, v any) { fmt.Fprintf(&w, "%-10s %v\n", name, v) }
		line("sink", s.Name)
		line("tenant", s.Tenant)
		line("url", s.URL)
		line("status", s.Status)
		if s.Format != "" {
			line("format", s.Format)
		} else {
			line("table", s.Table)
		}
		if s.Key != "" {
			line("key", s.Key)
		}
		for _, name := range slices.Sorted(maps.Keys(s.Headers)) {
			line("header", name+"="+s.Headers[name])
		}
		if s.Partition != nil {
			line("partition", *s.Partition)
		}
		line("batches", fmt.Sprintf("up to %d results, or every %v", s.Rows, time.Duration(s.Every)))
		line("delivered", fmt.Sprintf("%d results in %d batches", s.Delivered, s.Batches))
		if s.Newest != nil {
			line("newest", "ended "+s.Newest.UTC().Format(time.RFC3339))
		}
		if s.Object != "" {
			line("object", s.Object+"."+s.Format)
		}
		line("lag", lag(s))
		if s.Error != nil {
			line("failing", fmt.Sprintf("since %s, %d times", s.FailingAt.UTC().Format(time.RFC3339), s.Tries))
			line("error", trouble(s.Error))
		}
		_, err = io.WriteString(app.Out, w.String())
		return err
	}
}

// sinkEvery is the time between two looks at a sink that is watched.
const sinkEvery = time.Second

// watchSink prints a line when something has changed.
func watchSink(ctx context.Context, app *cli.App, c *client.Client, name string) error {
	tick := time.NewTicker(sinkEvery)
	defer tick.Stop()
	for last := ""; ; {
		s, err := c.Sink(ctx, name)
		if err != nil {
			return err
		}
		if now := fmt.Sprint(s.Status, s.Delivered, s.Waiting != nil, trouble(s.Error)); now != last {
			last = now
			if app.JSON() {
				err = app.PrintJSON(s)
			} else {
				_, err = fmt.Fprintln(app.Out, strings.TrimRight(fmt.Sprintf("%s  %-8s %10d delivered  lag %-6s %s", time.Now().Format("15:04:05"), s.Status, s.Delivered, lag(s), trouble(s.Error)), " "))
			}
			if err != nil {
				return err
			}
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
