package main

import (
	"bufio"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/hexrdev/hexrd/client"
)

//go:embed overloadagent.py
var overloadAgent string

// pythonAgent is a process that calls with the Python SDK's default settings.
type pythonAgent struct {
	orders  io.Writer
	last    atomic.Int64
	waiting sync.Map // chan bool by the call's number
}

func pythonGetter(ctx context.Context, r *overloadRun, identity client.Config) (_ caller, err error) {
	cmd := exec.CommandContext(ctx, r.python, "-c", overloadAgent)
	cmd.Stderr, cmd.Env = os.Stderr, identityEnv(identity)
	orders, inErr := cmd.StdinPipe()
	results, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr, cmd.Start()); err != nil {
		return nil, err
	}
	a := &pythonAgent{orders: orders}
	r.children.Go(func() {
		a.readResults(bufio.NewReader(results))
		_ = cmd.Wait() // ctx has killed it
	})
	return a.get, nil
}

// identityEnv is an environment with only an identity's files and the nodes' addresses.
func identityEnv(identity client.Config) []string {
	return []string{
		client.AddrEnv + "=" + strings.Join(identity.Addrs, ","),
		client.CertFileEnv + "=" + identity.CertFile, client.KeyFileEnv + "=" + identity.KeyFile, client.CAFileEnv + "=" + identity.BundleFile,
	}
}

func (a *pythonAgent) get(ctx context.Context) error {
	number, result := a.last.Add(1), make(chan bool, 1)
	a.waiting.Store(number, result)
	if _, err := fmt.Fprintln(a.orders, number); err != nil {
		return err
	}
	select {
	case ok := <-result:
		if !ok {
			return errors.New("the Python SDK's get failed")
		}
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (a *pythonAgent) readResults(results io.Reader) {
	for {
		var number int64
		var ok bool
		if _, err := fmt.Fscanln(results, &number, &ok); err != nil {
			return
		}
		if result, found := a.waiting.LoadAndDelete(number); found {
			result.(chan bool) <- ok
		}
	}
}
