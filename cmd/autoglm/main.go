// Command autoglm runs LLM tasks offline: `autoglm serve` is a node, the other commands talk to one over HTTP.
//
//	serve                          a node: API, durable tasks, engines
//	submit get watch cancel        tasks
//	delete list
//	ask                            a question about a collection of documents
//	task                           what happened to one, and why it waits
//	dead                           those that failed, and trying them again
//	results export                 what became of them, as JSONL, CSV or Parquet
//	report                         a report about tables, as HTML, DOCX, Markdown or JSON
//	schedule                       tasks that are submitted again and again
//	sink                           where results are written to as they come
//	source                         message brokers whose messages become tasks
//	init dev cluster               a cluster: its certificates, one on this machine, what its nodes do
//	key quota usage                who may use it, how much of it, and what was used
//	audit callback-secret          who administered it, who vouches for callbacks
//	status doctor backup restore   the node
//	config                         settings, changed while nodes run
//	model                          its engines, changed while it runs
//	actor                          the actors of the kinds that a program adds
//	encryption-key                 the keys that seal what it writes
//	demo bench                     try it, measure it
//
// Each file beside this one is a command: flags in, one call into node, node/api/client or internal, and text out.
package main

import (
	"context"
	"os"
	"os/signal"
	"runtime/debug"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/open-autoglm/autoglm/cmd/autoglm/demo"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/bench"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
)

// version is set by the build: -ldflags "-X main.version=…".
var version = "dev"

func main() {
	// The first signal ends the command in order; restoring the default lets a second one end it at once.
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop)
	if installed := moduleVersion(debug.ReadBuildInfo()); version == "dev" && installed != "" {
		version = installed
	}
	app := cli.New(version)
	cmd, err := newRoot(app).ExecuteContextC(ctx)
	app.Named(cmd)
	os.Exit(app.Report(err))
}

func newRoot(app *cli.App) *cobra.Command {
	root := &cobra.Command{
		Use:   "autoglm",
		Short: "Durable task queue for LLM prompts",
		Long: "Open-AutoGLM is a durable task queue for LLM prompts. It stores each task on disk, sends it to a model, retries failures, keeps the\n" +
			"answer and calls you back. Start a node with `autoglm serve`, or run a demonstration with `autoglm demo`.\n\n" + cli.ExitHelp,
		SilenceErrors: true, // main tells them, with their remedy
		SilenceUsage:  true,
	}
	root.SetFlagErrorFunc(flagError)
	root.SetOut(app.Out)
	root.SetErr(app.Err)
	root.AddGroup(&cobra.Group{ID: "tasks", Title: "Tasks:"}, &cobra.Group{ID: "node", Title: "Nodes:"}, &cobra.Group{ID: "try", Title: "Test and measure:"})
	group := func(id string, cmds ...*cobra.Command) {
		for _, c := range cmds {
			c.GroupID = id
			root.AddCommand(c)
		}
	}
	group("tasks", newTable(app), newEval(app), newReport(app),
		newSubmit(app), newGet(app), newWatch(app), newCancel(app), newDelete(app), newList(app),
		newTask(app), newDead(app), newResults(app), newExport(app), newBatch(app), newRecipe(app), newSchedule(app),
		newCollection(app), newAsk(app), newSink(app), newSource(app))
	group("node", newServe(app), newInit(app), newDev(app), newStatus(app), newDoctor(app), newConfig(app), newModel(app), newActor(app),
		newCluster(app), newAPIKeys(app), newQuota(app), newUsage(app), newAudit(app), newCallbackSecret(app),
		newBackup(app), newBackups(app), newRestore(app), newEncryptionKey(app))
	group("try", newDemo(app), bench.NewCommand(bench.WithPrompts(demo.Tasks)))
	root.AddCommand(newVersion(app), newMan(app))
	readAsInput(root)
	addExamples(root)
	return root
}
