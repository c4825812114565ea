// Package subprocess lets a benchmark order measurements from a child process. Each order and each answer is a line of
// JSON.
package subprocess

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"
	"time"

	"github.com/hexrdev/hexrd/internal/bench"
)

// Order asks for a measurement.
type Order struct {
	Workload string        `json:"workload"`
	Workers  int           `json:"workers"`
	Duration time.Duration `json:"duration"`
	WarmUp   time.Duration `json:"warm_up"`
	Target   string        `json:"target,omitempty"`
}

// answer is the reply to an order. The process sends one before any order, to say that it is ready.
type answer struct {
	Ready string     `json:"ready,omitempty"` // address or name
	Rate  bench.Rate `json:"rate"`
	Error string     `json:"error,omitempty"`
}

// Process is a child that serves or measures a baseline. It ends when its standard input closes.
type Process struct {
	Ready string // what it said when it was ready: its address or name

	cmd *exec.Cmd
	in  io.WriteCloser
	out *bufio.Reader
}

// Start runs a program and waits until it says that it is ready.
func Start(ctx context.Context, program string, args ...string) (*Process, error) {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Stderr = os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // Ctrl-C reaches only the parent, which then closes the input
	in, err1 := cmd.StdinPipe()
	out, err2 := cmd.StdoutPipe()
	if err := errors.Join(err1, err2, cmd.Start()); err != nil {
		return nil, fmt.Errorf("start what to compare with: %w", err)
	}
	p := &Process{cmd: cmd, in: in, out: bufio.NewReader(out)}
	a, err := p.answer()
	if err != nil {
		return nil, errors.Join(fmt.Errorf("start what to compare with: %w", err), p.Close())
	}
	p.Ready = a.Ready
	return p, nil
}

func (p *Process) answer() (answer, error) {
	line, err := p.out.ReadBytes('\n')
	if err != nil {
		return answer{}, errors.New("the process ended")
	}
	var a answer
	if err := json.Unmarshal(line, &a); err != nil {
		return answer{}, fmt.Errorf("its answer is not understood: %w", err)
	}
	if a.Error != "" {
		return answer{}, errors.New(a.Error)
	}
	return a, nil
}

// Ask orders a measurement, and waits for it.
func (p *Process) Ask(o Order) (bench.Rate, error) {
	if err := json.NewEncoder(p.in).Encode(o); err != nil {
		return bench.Rate{}, err
	}
	a, err := p.answer()
	return a.Rate, err
}

// Close ends the process.
func (p *Process) Close() error {
	_ = p.in.Close()
	err := p.cmd.Wait()
	var exit *exec.ExitError
	if errors.As(err, &exit) {
		return nil // it was told to end, so its exit status doesn't matter
	}
	return err
}

// Obey is the child's side: it says that it is ready, and answers orders until its input ends.
func Obey(ctx context.Context, in io.Reader, out io.Writer, ready string, do func(context.Context, Order) (bench.Rate, error)) error {
	enc := json.NewEncoder(out)
	if err := enc.Encode(answer{Ready: ready}); err != nil {
		return err
	}
	dec := json.NewDecoder(in)
	for {
		var o Order
		if err := dec.Decode(&o); err != nil {
			if errors.Is(err, io.EOF) {
				return nil
			}
			return err
		}
		var a answer
		var err error
		if a.Rate, err = do(ctx, o); err != nil {
			a.Error = err.Error()
		}
		if err := enc.Encode(a); err != nil {
			return err
		}
	}
}
