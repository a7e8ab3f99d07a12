package main

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/open-autoglm/autoglm/actors/feed"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
	"github.com/open-autoglm/autoglm/node/api/client"
	"github.com/open-autoglm/autoglm/node/api/wire"
)

const ofSources = "tasks are created" // of a tenant, by its sources

func newSource(app *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "source", Short: "Create tasks from the messages of a broker",
		Long: "A source creates one task for each message of a topic. It runs on the nodes and continues after restarts and failures of nodes and\n" +
			"of the broker. For its guarantees, see docs/sources.md.",
	}
	cli.Group(cmd)
	cmd.AddCommand(newSourceCreate(app), newSourceList(app),
		newNamed(app, ofSources, "get", "Show a source and its progress", "", func(ctx context.Context, c *client.Client, name string) error {
			return sourceShown(app)(c.Source(ctx, name))
		}),
		newNamed(app, ofSources, "pause", "Pause a source", "", func(ctx context.Context, c *client.Client, name string) error {
			return sourceShown(app)(c.SaySource(ctx, name, "pause"))
		}),
		newNamed(app, ofSources, "resume", "Resume a source that is paused or stopped", "", func(ctx context.Context, c *client.Client, name string) error {
			return sourceShown(app)(c.SaySource(ctx, name, "resume"))
		}),
		newNamed(app, ofSources, "delete", "Delete a source", "Its tasks are kept, and its consumer group stays on the broker.", func(ctx context.Context, c *client.Client, name string) error {
			return c.DeleteSource(ctx, name)
		}))
	return cmd
}

func newSourceCreate(app *cli.App) *cobra.Command {
	var d feed.SourceDefinition
	var file, prompt, model, whose string
	cmd := &cobra.Command{
		Use: "create NAME URL", Short: "Create a source", Args: cobra.ExactArgs(2), ValidArgsFunction: cobra.NoFileCompletions,
		Long: "Creates a source that reads URL:\n" +
			"  kafka://[USER@]HOST[:PORT]/TOPIC                a Kafka topic\n" +
			"  amqp://[USER@]HOST[:PORT]/QUEUE                 a RabbitMQ queue\n" +
			"  redis://[USER@]HOST[:PORT]/STREAM               a Redis stream\n" +
			"  nats://[USER@]HOST[:PORT]/SUBJECT               a subject of NATS JetStream; with ?jetstream=false, plain NATS requests\n" +
			"  rocketmq://[ACCESS_KEY@]HOST[:PORT]/TOPIC       a RocketMQ topic; HOST is a name server\n" +
			"A scheme with an s at its end, like kafkas://, uses TLS. For the parameters of each broker, see docs/brokers/README.md.\n" +
			"The setting broker.allow must contain the host. The nodes read the password from the environment variable in --password-env, or from\n" +
			"the file in --password-file, which is in their folder broker.secrets_dir.\n" +
			"In --prompt, {text} stands for a message that is a text, {NAME} for a field of a JSON object, and {} for the whole message. Without\n" +
			"--prompt and --task, each message is a task as in POST /v1/tasks. Repeating the same command changes nothing.",
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			d.Name, d.URL = args[0], args[1]
			if file != "" || prompt != "" {
				if d.Task, err = scheduledTask(app, file, prompt, "", model); err != nil {
					return err
				}
			} else if model != "" {
				return cli.Usage("--model works only with --prompt or --task: without them, each message names its model")
			}
			c, err := app.Client(client.WithTenant(whose))
			if err != nil {
				return err
			}
			return sourceShown(app)(c.CreateSource(cmd.Context(), d))
		},
	}
	app.ClientFlags(cmd)
	tenantFlag(cmd, &whose, ofSources)
	f := cmd.Flags()
	f.StringVarP(&prompt, "prompt", "p", "", "`prompt` of the tasks, with fields of the message like {text}")
	f.StringVar(&file, "task", "", "JSON `file` with a task whose prompt has fields of the message, instead of --prompt; -: standard input")
	f.StringVar(&model, "model", "", "`model` of the tasks")
	f.StringVar(&d.Group, "group", "", "`name` of the consumer group (default autoglm)")
	f.StringVar(&d.ID, "id-from", "", "where a task without an id gets one: `position` (the default) of the message, key, content, or header:NAME")
	f.StringVar(&d.From, "from", "", "where a new consumer group starts: `start` (the default) for all existing messages, end for only new ones")
	f.StringVar(&d.Invalid, "invalid", "", "messages that are not valid tasks: move them to the `dead-letter` topic (the default), stop the source, or drop them")
	f.StringVar(&d.DeadLetter, "dead-letter", "", "`name` of the dead-letter topic (default: the topic with .dead at its end; RocketMQ: _dead)")
	f.StringVar(&d.PasswordEnv, "password-env", "", "environment `variable` of the nodes with the password; its name must start with BROKER_")
	f.StringVar(&d.PasswordFile, "password-file", "", "`name` of a file with the password, in the nodes' folder broker.secrets_dir")
	f.IntVar(&d.Batch, "batch", 0, "maximum number of messages that are read together (default 200)")
	f.BoolVar(&d.TenantHeader, "tenant-header", false, "create each task for the tenant in the header autoglm-tenant of its message")
	cli.Complete(cmd, "id-from", feed.IDPosition, feed.IDKey, feed.IDContent, feed.IDHeader)
	cli.Complete(cmd, "from", feed.FromStart, feed.FromEnd)
	cli.Complete(cmd, "invalid", feed.InvalidDeadLetter, feed.InvalidStop, feed.InvalidDrop)
	return cmd
}

func newSourceList(app *cli.App) *cobra.Command {
	header := []string{"TENANT", "SOURCE", "STATUS", "TASKS>", "INVALID>", "BEHIND>", "RATE>", "URL", "ERROR"}
	return newResourceList(app, "source", true, (*client.Client).Sources, header, func(s *wire.Source) []any {
		rate := fmt.Sprintf("%g/s", s.Rate)
		return []any{s.Tenant, s.Name, s.Status, s.Tasks, s.Refused, behind(s), rate, cli.Cut(s.URL, 60), cli.Cut(trouble(s.Error), 80)}
	})
}

func behind(s *wire.Source) string {
	if s.Behind == nil {
		return "?"
	}
	return fmt.Sprint(*s.Behind)
}

// sourceShown prints what a call answers, for people or whole.
func sourceShown(app *cli.App) func(*wire.Source, error) error {
	return func(s *wire.Source, err error) error {
		switch {
		case err != nil:
			return err
		case app.JSON():
			return app.PrintJSON(s)
		}
		tab := cli.NewTable("source", s.Name)
		tab.Row("tenant", s.Tenant)
		tab.Row("url", s.URL)
		tab.Row("group", s.Group)
		tab.Row("id from", s.ID)
		tab.Row("status", s.Status)
		if s.Task != nil {
			tab.Row("task", taskShown(s.Task))
		}
		invalid := s.Invalid
		if s.DeadLetter != "" {
			invalid += " " + s.DeadLetter
		}
		tab.Row("invalid", fmt.Sprintf("%s; %d messages so far", invalid, s.Refused))
		tab.Row("tasks", fmt.Sprintf("%d, %g messages/s", s.Tasks, s.Rate))
		if s.Lost > 0 {
			tab.Row("lost", fmt.Sprintf("%d messages, which the broker deleted too early", s.Lost))
		}
		if s.Requests > 0 {
			tab.Row("requests", fmt.Sprintf("%d wait for their replies", s.Requests))
		}
		tab.Row("behind", behind(s)+" messages")
		if s.Error != nil {
			since := ""
			if s.FailingAt != nil {
				since = ", since " + s.FailingAt.UTC().Format(time.RFC3339)
			}
			tab.Row("error", trouble(s.Error)+since)
		}
		return tab.Write(app.Out)
	}
}
