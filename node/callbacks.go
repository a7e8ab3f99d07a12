package node

import (
	"math/rand/v2"
	"os"
	"strings"
	"time"

	"github.com/open-autoglm/autoglm/actors/format/parse"
	"github.com/open-autoglm/autoglm/actors/outbound/backoff"
	"github.com/open-autoglm/autoglm/actors/outbound/egress"
	"github.com/open-autoglm/autoglm/actors/pipeline/callback"
	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
	"github.com/open-autoglm/autoglm/node/config"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// newPoster signs with the configured secret, or with one that is made once and kept
// in the data directory.
func (n *Node) newPoster() (*callback.Poster, error) {
	c := n.settings().Callback
	secret := c.Secret.Reveal()
	switch {
	case c.SecretFile != "":
		b, err := os.ReadFile(c.SecretFile)
		if err != nil {
			return nil, fault.New(fault.Invalid, "config", "callback.secret_file", "%w", err).WithRemedy("name a readable file with a secret: whsec_ followed by base64")
		}
		if err := config.CheckPrivate("callback.secret_file", c.SecretFile); err != nil {
			return nil, err
		}
		secret = strings.TrimSpace(string(parse.Text(b)))
	case secret == "" && n.member != nil:
		secret = n.member.Identity().Callback // the same on all nodes
	case secret == "":
		var err error
		if secret, err = callback.LoadOrCreateSecret(n.dataPath("callback.secret")); err != nil {
			return nil, err
		}
	}
	nets, err := config.ParseNets("callback.allowed_nets", c.AllowedNets)
	if err != nil {
		return nil, err
	}
	return callback.New(callback.Options{Secret: secret, Timeout: c.Timeout, Egress: egress.Policy{
		// Whoever can submit to a loopback listener without a key is on this machine already.
		AllowLoopback: n.cfg.Local() && !n.cfg.KeysNeeded(), AllowPrivate: c.AllowPrivate, Allow: nets,
	}})
}

// dispatcher joins tasks, the poster and the schedule.
func (n *Node) dispatcher(asker callback.Asker) taskactor.Callbacks {
	n.calls = callback.NewSender(asker, n.settings().Callback.InFlight, 0, n.poster.OfTasks(n.now), n.callAgain, n.meter, n.now, n.log)
	n.calls.Traces(n.tracer)
	return n.calls
}

// callAgain tells what follows a try that failed.
func (n *Node) callAgain(try int, err error) (wait time.Duration, giveUp bool) {
	if callback.Final(err) || try >= n.settings().Callback.Attempts {
		return 0, true
	}
	return callback.Next(try, backoff.AskedBy(err), rand.Float64())
}
