package cli

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"strings"
	"sync"
	"time"

	"github.com/schollz/progressbar/v3"
)

// plainEvery is how often progress is told where there is no terminal.
const plainEvery = 5 * time.Second

// Progress shows how far a long step came: a bar on a terminal, else a line now and then.
// It is safe for many goroutines.
type Progress struct {
	w     io.Writer
	label string
	unit  string // of the counts; empty for items
	total int64  // 0 or less: not known

	mu    sync.Mutex
	bar   *progressbar.ProgressBar // nil without a terminal
	n     int64
	begun time.Time
	told  time.Time
}

// NewProgress starts a step; total of 0 is not known. Nothing is shown with -o json.
func (a *App) NewProgress(label string, total int64) *Progress {
	return a.NewProgressIn("", label, total)
}

// NewProgressIn is NewProgress for counts in a unit, such as MiB.
func (a *App) NewProgressIn(unit, label string, total int64) *Progress {
	p := &Progress{w: a.Err, unit: unit, told: time.Now()}
	if a.JSON() {
		p.w = io.Discard
	}
	p.Restart(label, total)
	return p
}

// Restart replaces the step with another one, which begins at 0. The old step leaves no last line.
func (p *Progress) Restart(label string, total int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.bar != nil {
		_ = p.bar.Clear()
	}
	p.label, p.total, p.n, p.begun = label, total, 0, time.Now()
	if IsTTY(p.w) {
		shown := total
		if shown <= 0 {
			shown = -1
		}
		p.bar = progressbar.NewOptions64(shown, progressbar.OptionSetWriter(p.w), progressbar.OptionSetDescription(label),
			progressbar.OptionShowCount(), progressbar.OptionShowIts(), progressbar.OptionSetItsString(cmp.Or(p.unit, "it")),
			progressbar.OptionThrottle(100*time.Millisecond),
			progressbar.OptionSetWidth(30), progressbar.OptionClearOnFinish(), progressbar.OptionSetPredictTime(total > 0))
	}
}

// Label changes what is counted.
func (p *Progress) Label(label string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.label = label; p.bar != nil {
		p.bar.Describe(label)
	}
}

// Add counts n more.
func (p *Progress) Add(n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.n += int64(n)
	if p.bar != nil {
		_ = p.bar.Set64(p.n) // it is decoration: an error changes nothing
		return
	}
	if now := time.Now(); now.Sub(p.told) >= plainEvery {
		p.told = now
		fmt.Fprintln(p.w, p.line())
	}
}

// Done ends the step and tells its last line.
func (p *Progress) Done() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.bar != nil {
		_ = p.bar.Clear()
	}
	fmt.Fprintln(p.w, p.line())
}

func (p *Progress) line() string {
	return progressLine(p.label, p.unit, p.n, p.total, time.Since(p.begun))
}

// progressLine describes the count, the rate and the time left. A total of 0 is not known.
func progressLine(label, unit string, done, total int64, took time.Duration) string {
	s := fmt.Sprintf("%s: %d", label, done)
	if total > 0 {
		s += fmt.Sprintf(" of %d", total)
	}
	if unit != "" {
		unit = " " + unit
	}
	if s += unit; took < time.Second {
		return s
	}
	s += fmt.Sprintf(" in %v", took.Round(time.Second))
	if done == 0 {
		return s
	}
	rate := float64(done) / took.Seconds()
	s += ", " + strings.Replace(Rate(rate), "/", unit+"/", 1)
	if done < total {
		s += fmt.Sprintf(", %v left", TimeLeft(total-done, rate))
	}
	return s
}

// Rate formats a rate in the smallest unit of time in which it is at least 1, like "12/min".
func Rate(perSecond float64) string {
	rate, unit := perSecond, "s"
	for _, next := range []string{"min", "h"} {
		if rate > 0 && rate < 1 {
			rate, unit = rate*60, next
		}
	}
	if rate > 0 && rate < 10 {
		return fmt.Sprintf("%.1f/%s", rate, unit)
	}
	return fmt.Sprintf("%.0f/%s", rate, unit)
}

// TimeLeft returns how long count items take at a rate above 0, in whole seconds.
func TimeLeft(count int64, perSecond float64) time.Duration {
	const secondsMax = 1 << 32 // The result must fit into a Duration.
	return time.Duration(min(math.Ceil(float64(count)/perSecond), secondsMax)) * time.Second
}
