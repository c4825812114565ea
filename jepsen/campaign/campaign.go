package campaign

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/hexrdev/hexrd/internal/shell"
	"github.com/hexrdev/hexrd/jepsen/arena"
	"github.com/hexrdev/hexrd/jepsen/report"
)

// ErrFound means that a checker found a violation.
var ErrFound = errors.New("the campaign found something")

// Run runs the campaign. It goes on after a run that found a violation, and returns ErrFound at the end. Any other
// error ends it at once.
func Run(ctx context.Context, c Config) error {
	if err := c.Validate(); err != nil {
		return err
	}
	if c.Progress == nil {
		c.Progress = io.Discard
	}
	if err := os.MkdirAll(c.Out, 0o700); err != nil {
		return fmt.Errorf("make the directory for reports: %w", err)
	}
	if c.Program == "" {
		c.Program = filepath.Join(c.Out, "hexrd")
		if err := arena.Build(ctx, c.Program, arena.FaultTag); err != nil {
			return err
		}
	}
	if len(c.Availability) > 0 {
		return c.availability(ctx)
	}
	end := time.Now().Add(c.Time)
	var done []*report.Run
	var found error
	for number := c.From; c.Runs == 0 || number < c.From+c.Runs; number++ {
		if number > c.From && c.Runs == 0 && time.Now().After(end) {
			break
		}
		one, err := c.one(ctx, number)
		if err != nil {
			return errors.Join(found, fmt.Errorf("run %d (%s): %w", number, c.replay(number), err))
		}
		done = append(done, one)
		if !one.OK() {
			found = ErrFound
		}
		if err := report.WriteCampaign(filepath.Join(c.Out, "index.html"), done); err != nil {
			return err
		}
	}
	return found
}

// one executes a run, and prints its result.
func (c *Config) one(ctx context.Context, number int) (*report.Run, error) {
	r := &run{c: c, plan: c.plan(number), dir: filepath.Join(c.Out, fmt.Sprintf("run-%d-%d", c.Seed, number))}
	r.title, r.replay = r.plan.String(), c.replay(number)
	c.say("run %d: %s", number, r.plan)
	out, err := r.execute(ctx, r.live)
	if err != nil {
		return nil, err
	}
	return out, c.conclude(r, out)
}

// conclude prints a run's result, and removes its nodes' directories unless they are needed.
func (c *Config) conclude(r *run, out *report.Run) error {
	f := out.Figures
	c.say("  %d operations in %s, %d decided, %d rows, %d events, longest gap %s",
		f.Operations, f.Took.Round(time.Second), f.Decided, f.Rows, len(out.Events), f.Gap.Round(10*time.Millisecond))
	for _, left := range out.Left {
		c.say("  left out: %s", left)
	}
	if out.OK() && !c.Keep {
		return r.tidy()
	}
	if out.OK() {
		return nil
	}
	for _, res := range out.Results {
		for _, p := range res.Problems {
			c.say("  %s: %s", res.Name, p)
		}
	}
	c.say("  FOUND: %s has the history, the logs and the directories of the nodes; again: %s", r.dir, out.Replay)
	return nil
}

// tidy removes the nodes' directories and keeps the report and the history.
func (r *run) tidy() error {
	return errors.Join(os.RemoveAll(filepath.Join(r.dir, "cluster")), os.RemoveAll(filepath.Join(r.dir, "backing")))
}

// replay is the command that does a run again. Of a flag that is given twice, the last one counts.
func (c *Config) replay(number int) string {
	return fmt.Sprintf("%s -seed %d -from %d -runs 1", c.command(), c.Seed, number)
}

// command is the campaign's command line, for a shell.
func (c *Config) command() string {
	words := []string{"go run ./jepsen"}
	for _, arg := range c.Args {
		words = append(words, shell.Word(arg))
	}
	return strings.Join(words, " ")
}

func (c *Config) say(format string, args ...any) {
	_, _ = fmt.Fprintf(c.Progress, format+"\n", args...)
}
