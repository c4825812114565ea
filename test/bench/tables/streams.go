package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/internal/dev"
)

const streams, streamBody = 200, 1_000_000

func newStreamsCommand() *cobra.Command {
	var o options
	cmd := &cobra.Command{
		Use: "streams", Short: "Measure the memory of brokered streams with large request bodies", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			rows := []row{{Name: "broker, peak RSS"}, {Name: "broker, private"}, {Name: "`hexrd run`, peak RSS"}, {Name: "`hexrd run`, private"}}
			for range o.rounds {
				broker, front, err := measureStreams(cmd.Context(), o.hexrd, o.duration)
				if err != nil {
					return err
				}
				for i, mib := range []float64{broker.resident, broker.private, front.resident, front.private} {
					rows[i].Rounds = append(rows[i].Rounds, mib)
				}
			}
			for i, r := range rows {
				rows[i].Value, rows[i].Unit = median(r.Rounds), "MiB"
			}
			rows[0] = rows[0].atMost(128)
			return o.write(report{section: "streams", rows: rows, text: fmt.Sprintf("%s. Results are medians of %d rounds.", machineName(), o.rounds)})
		},
	}
	o.add(cmd, time.Second)
	o.addRounds(cmd)
	return cmd
}

// measureStreams keeps all streams open for a while, and returns the peak memory of two new processes.
func measureStreams(ctx context.Context, hexrd string, open time.Duration) (broker, front peak, err error) {
	service, err := dev.ServeHTTPS(answerTogether(open), nearHost)
	if err != nil {
		return broker, front, err
	}
	l := &laptop{hexrd: hexrd}
	defer func() { err = errors.Join(err, l.close(ctx), service.Close()) }()
	if err := l.start(ctx, 1, site{nearHost, service.Address, service.Certificate}); err != nil {
		return broker, front, err
	}
	posting, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	body := bytes.Repeat([]byte("x"), streamBody)
	var callers sync.WaitGroup
	for range streams {
		callers.Go(func() {
			if err := l.route.post(posting, nearHost, body); err != nil {
				fail(err)
			}
		})
	}
	callers.Wait()
	broker, brokerErr := l.peakMemory("broker")
	front, frontErr := l.peakMemory("run")
	return broker, front, errors.Join(context.Cause(posting), brokerErr, frontErr)
}

// answerTogether begins no answer before it has all requests, so that no body can be released early.
func answerTogether(open time.Duration) http.HandlerFunc {
	var arrived atomic.Int64
	all := make(chan struct{})
	return func(w http.ResponseWriter, r *http.Request) {
		if n, _ := io.Copy(io.Discard, r.Body); n != streamBody {
			return
		}
		if arrived.Add(1) == streams {
			close(all)
		}
		select {
		case <-all:
		case <-r.Context().Done():
		}
		_ = http.NewResponseController(w).Flush()
		if sleep(r.Context(), open) == nil {
			answerKey(w, r)
		}
	}
}

// peak is a process's most memory in MiB, with and without the pages of the program's file.
type peak struct{ resident, private float64 }

// peakMemory measures the hexrd command whose arguments name the laptop's home.
func (l *laptop) peakMemory(command string) (peak, error) {
	processes, _ := filepath.Glob("/proc/[0-9]*") // fails only for a malformed pattern
	for _, dir := range processes {
		args, _ := os.ReadFile(dir + "/cmdline") // the process may have exited
		if !bytes.Contains(args, []byte("\x00"+command+"\x00")) || !bytes.Contains(args, []byte(l.home)) {
			continue
		}
		status, err := os.ReadFile(dir + "/status")
		if err != nil {
			return peak{}, err
		}
		mib := func(field string) float64 {
			var kib float64
			_, value, _ := strings.Cut(string(status), field)
			_, scanErr := fmt.Sscan(value, &kib)
			err = errors.Join(err, scanErr)
			return kib / 1024
		}
		resident, file := mib("VmHWM:"), mib("RssFile:")
		return peak{resident, resident - file}, err
	}
	return peak{}, fmt.Errorf("/proc shows no `hexrd %s` for %s", command, l.home)
}
