package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/hexrdev/hexrd/client"
)

const answerWait = 30 * time.Second

// replica is one client of ../replicas.
type replica struct {
	Cert       string
	Delay      time.Duration
	FirstReads int
	Every      time.Duration
	Watches    bool
}

// event is what ../replicas reports.
type event struct {
	Kind  string
	Began int64
	Took  time.Duration
	Error string
}

type events []event

func (all events) where(keep func(event) bool) (kept events) {
	for _, e := range all {
		if keep(e) {
			kept = append(kept, e)
		}
	}
	return kept
}

func (all events) of(kind string) events {
	return all.where(func(e event) bool { return e.Kind == kind })
}

func (all events) failed() events    { return all.where(func(e event) bool { return e.Error != "" }) }
func (all events) succeeded() events { return all.where(func(e event) bool { return e.Error == "" }) }

func (all events) failedOrSlow() events {
	return all.where(func(e event) bool { return e.Error != "" || e.Took >= slowRead })
}

// beganIn returns the events that began in a period, whenever they finished.
func (all events) beganIn(p period) events {
	return all.where(func(e event) bool { return p.from.UnixNano() <= e.Began && e.Began < p.to.UnixNano() })
}

// percentile returns 0 without events.
func (all events) percentile(p int) time.Duration {
	took := []time.Duration{0}
	for _, e := range all {
		took = append(took, e.Took)
	}
	slices.Sort(took)
	return took[len(all)*p/100]
}

type period struct{ from, to time.Time }

// fleetLoad is processes of ../replicas, and what they have reported.
type fleetLoad struct {
	processes []replicasProcess
	events    events
}

type replicasProcess struct {
	cmd *exec.Cmd
	in  io.Writer
	out *json.Decoder
}

// add starts a process with these replicas.
func (l *fleetLoad) add(ctx context.Context, f *fleetNodes, command string, replicas []replica) error {
	words := strings.Fields(command)
	cmd := exec.CommandContext(ctx, words[0], words[1:]...)
	cmd.Stderr, cmd.Env = os.Stderr, []string{
		"HOME=" + f.dir, client.AddrEnv + "=" + fleetAddr,
		client.CertFileEnv + "=" + replicas[0].Cert, client.KeyFileEnv + "=" + f.keyFile(), client.CAFileEnv + "=" + f.file("ca.pem"),
	}
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr, cmd.Start()); err != nil {
		return err
	}
	l.processes = append(l.processes, replicasProcess{cmd, in, json.NewDecoder(out)})
	return json.NewEncoder(in).Encode(replicas)
}

// collect fetches and returns the events that have finished since its last call.
func (l *fleetLoad) collect() (events, error) {
	known := len(l.events)
	for _, p := range l.processes {
		reported, err := p.ask()
		if err != nil {
			return nil, fmt.Errorf("ask the replicas: %w", err)
		}
		l.events = append(l.events, reported...)
	}
	return l.events[known:], nil
}

// ask kills a process that is too busy to answer.
func (p replicasProcess) ask() (reported events, _ error) {
	late := time.AfterFunc(answerWait, func() { _ = p.cmd.Process.Kill() })
	_, err := io.WriteString(p.in, "\n")
	err = errors.Join(err, p.out.Decode(&reported))
	if !late.Stop() {
		return nil, errOverloaded
	}
	return reported, err
}

func (l *fleetLoad) close() {
	for _, p := range l.processes {
		_, _ = p.cmd.Process.Kill(), p.cmd.Wait()
	}
}
