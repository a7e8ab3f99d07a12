package main

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

func newStatus(app *cli.App) *cobra.Command {
	var ready bool
	var whose tasksOf
	cmd := &cobra.Command{
		Use: "status", Short: "Show the state of a node", Args: cobra.NoArgs,
		Long: "The RUNNING tasks of an engine are either being answered (BUSY, at most LIMIT) or wait for its next free slot (AHEAD).",
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := whose.client(cmd.Context(), app)
			if err != nil {
				return err
			}
			h, unheard := c.Health(cmd.Context())
			if unheard == nil && h.Status == wire.HealthStarting { // it has no more to tell: do not wait for it
				return writeStarting(app, h, ready)
			}
			st, err := c.Status(cmd.Context())
			if ready && unheard == nil && fault.KindOf(err) == fault.Refused { // a health check needs no key
				return writeHealth(app, h)
			}
			if err != nil {
				return err
			}
			if app.JSON() {
				err = app.PrintJSON(st)
			} else {
				err = writeStatus(app.Out, st)
			}
			if err == nil {
				err = statusTrouble(st, ready)
			}
			return err
		},
	}
	app.ClientFlags(cmd)
	whose.one(cmd)
	cmd.Flags().BoolVar(&ready, "ready", false, "exit with an error unless the node can run tasks; for health checks without an HTTP client")
	return cmd
}

// writeHealth shows all that a node tells somebody without a key.
func writeHealth(app *cli.App, h wire.Health) (err error) {
	if app.JSON() {
		err = app.PrintJSON(h)
	} else {
		_, err = fmt.Fprintln(app.Out, h.Status)
	}
	if err == nil && h.Status != "ok" {
		err = fault.New(fault.Unavailable, "status", "", "the node is not ready: %s", h.Reason)
	}
	return err
}

// writeStarting shows a node that has no API yet.
func writeStarting(app *cli.App, h wire.Health, ready bool) error {
	if ready {
		return fault.New(fault.Unavailable, "status", "", "the node is starting: %s", h.Reason)
	}
	if app.JSON() {
		return app.PrintJSON(h)
	}
	_, err := fmt.Fprintf(app.Out, "the node is starting: %s\n", h.Reason)
	return err
}

// statusTrouble says what a script has to know of a status: with --ready whether the node takes work, else whether the
// numbers are whole.
func statusTrouble(st *wire.Status, ready bool) error {
	switch {
	case ready && !st.Ready:
		return fault.New(fault.Unavailable, "status", st.Node, "the node is not ready: %s", st.Reason)
	case !ready && st.Partial:
		return fault.New(fault.Unavailable, "status", st.Node, "some shards did not answer: the numbers do not include their tasks").
			WithRemedy("check which nodes are down with autoglm cluster status")
	}
	return nil
}

const (
	queuesShown  = 20 // queues in a table; -o json has all
	tenantsShown = 10 // likewise, the busiest ones
	healthShown  = 60 // characters of an engine's health in the table; what is longer follows it whole
)

// writeTenants shows who has the most tasks.
func writeTenants(w io.Writer, all []wire.TenantLoad, count func(int64) string) error {
	if len(all) == 0 {
		return nil
	}
	fmt.Fprintln(w)
	tab := cli.NewTable("TENANT", "PENDING>", "RUNNING>", "ENDED IN LAST MIN>")
	for i, t := range all {
		if i == tenantsShown {
			tab.Row(fmt.Sprintf("and %d more", len(all)-tenantsShown))
			break
		}
		tab.Row(t.Tenant, count(t.Waiting), count(t.Running), t.Ended)
	}
	return tab.Write(w)
}

func writeStatus(w io.Writer, st *wire.Status) error {
	ready := "ready"
	if !st.Ready {
		ready = "not ready: " + st.Reason
	}
	disk := fmt.Sprintf("%s free, %s reserved", cli.Bytes(st.Disk.FreeBytes), cli.Bytes(st.Disk.ReserveBytes))
	if st.Disk.Full {
		disk += ": FULL, new tasks are refused"
	}
	fmt.Fprintf(w, "node %s, version %s, up %s, %s\nleads %d of %d shards; disk %s\n\n", st.Node, st.Version, cli.Ago(st.StartedAt), ready,
		st.ShardsOwned, st.Shards, disk)
	count := func(n int64) string { return fmt.Sprint(n) }
	if st.Partial {
		fmt.Fprintln(w, "some shards did not answer: these numbers do not include their tasks")
		count = func(n int64) string { return fmt.Sprintf("≥ %d", n) }
	}
	tab := cli.NewTable("TASKS OF", "PENDING>", "RUNNING>", "COMPLETED>", "FAILED>", "CANCELLED>")
	tasks := func(whose string, n map[string]int64) {
		tab.Row(whose, count(n["pending"]), count(n["running"]), count(n["completed"]), count(n["failed"]), count(n["cancelled"]))
	}
	if st.AllTasks != nil {
		tasks("all tenants", st.AllTasks)
	}
	tasks(st.Tenant, st.Tasks)
	tab.Optional("TASKS OF", tenant.Default)
	if err := tab.Write(w); err != nil {
		return err
	}
	if err := writeTenants(w, st.Tenants, count); err != nil {
		return err
	}
	writeCapped(w, st.Capped)
	if len(st.Queues) > 0 {
		var warnings []string
		fmt.Fprintln(w)
		tab = cli.NewTable("QUEUE", "PRIORITY>", "WAITING>")
		for i, q := range st.Queues {
			if i == queuesShown {
				tab.Row(fmt.Sprintf("and %d more", len(st.Queues)-queuesShown))
				break
			}
			tab.Row(q.Model, q.Priority, count(q.Waiting))
			if q.Warning != "" && !slices.Contains(warnings, q.Warning) {
				warnings = append(warnings, q.Warning)
			}
		}
		if err := tab.Write(w); err != nil {
			return err
		}
		for _, text := range warnings {
			fmt.Fprintln(w, "warning:", text)
		}
	}
	fmt.Fprintln(w)
	tab = cli.NewTable("ENGINE", "HEALTH", "BUSY>", "LIMIT>", "AHEAD>", "RESTARTS>", "MODELS")
	var whole []string // reasons that are longer than their cell: the cause comes last
	for _, e := range st.Engines {
		health := "ok"
		if d := e.OnDemand; d != nil && d.State != "loaded" {
			health = d.State
			if note := waitNote(d); note != "" && len(e.Models) > 0 && !slices.Contains(whole, e.Models[0]+": "+note) {
				whole = append(whole, e.Models[0]+": "+note)
			}
		}
		if !e.Healthy {
			health = "down: "
			switch {
			case e.Refuses:
				health = "paused: "
			case e.Circuit != "" && e.Circuit != "closed":
				health = e.Circuit + ": "
			}
			if all := health + e.Reason; len([]rune(all)) > healthShown {
				whole = append(whole, e.Name+": "+e.Reason)
			}
			health = cli.Cut(health+e.Reason, healthShown)
		}
		tab.Row(e.Name, health, e.InFlight, e.Limit, e.Ahead, e.Restarts, cli.Cut(strings.Join(e.Models, ", "), 40))
	}
	if err := tab.Write(w); err != nil || len(whole) == 0 {
		return err
	}
	_, err := fmt.Fprintf(w, "\n%s\n", strings.Join(whole, "\n"))
	return err
}

// waitNote says what waits for an on-demand engine that is not loaded. It is empty if nothing does.
func waitNote(d *wire.OnDemand) string {
	switch {
	case d.State == "loaded", d.Waiting == 0 && d.Wait == 0 && len(d.Behind) == 0:
		return ""
	case d.Waiting == 0: // A tenant does not see the number.
		return d.Text
	case d.Waiting == 1:
		return "1 task waits for this model. " + d.Text
	}
	return fmt.Sprintf("%d tasks wait for this model. %s", d.Waiting, d.Text)
}
