package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/calls"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/environ"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/importer"
)

func newRotateCommand() *cobra.Command {
	var file, alphabet, verify string
	var length, keyBytes int
	var grace, every, lease time.Duration
	cmd := &cobra.Command{
		Use:   "rotate PATH",
		Short: "Stage a new version of a secret, test it, and make it current",
		Long: `Stage a new version of a secret, test it, and make it current. Until then, readers get the
old version. Afterwards, the old version stays readable by number for the --grace period.
hexrd itself does not change a password at its service.

The new value is random (--bytes, or --length and --alphabet), or is read as for "hexrd put".
--verify runs a command with the new value on its standard input. If the command fails, the
new version is discarded. A rotation stores a single value, so the command refuses a random
one for a secret that has fields.

If the command has set the password but cannot confirm that it works, it should exit with 75.
That interrupts the rotation, as do the signals HUP, INT, TERM and KILL. After --lease expires,
an agent's next rotation with --bytes or --length tests the staged value again and continues
with it. Any other rotation replaces it, because provisioners cannot read values.

With --every, the command only sets the rotation interval. "hexrd list --overdue" shows an agent's
overdue secrets; a provisioner adds --all-scopes.`,
		Args: onePath,
		RunE: func(cmd *cobra.Command, args []string) error {
			o := outputOf(cmd)
			schedule := given(cmd, "every", every)
			opts := client.RotateOptions{Lease: lease, Grace: given(cmd, "grace", grace)}
			if schedule == nil {
				if err := chooseValue(cmd, &opts, file, alphabet, length, keyBytes); err != nil {
					return err
				}
			}
			return withScope(cmd, func(ctx context.Context, c *client.Client, scope string) error {
				opts.Scope = scope
				if schedule != nil {
					resp, err := c.SetRotation(ctx, args[0], opts.Scope, *schedule)
					if err != nil {
						return err
					}
					return o.one(resp, "%s: due %s", resp.GetPath(), when(resp.GetRotationDueAt()))
				}
				ctx, interrupt := context.WithCancelCause(ctx)
				defer interrupt(nil)
				if verify != "" {
					opts.Verify = verifyBy(cmd, verify, interrupt)
				}
				old, err := lookBeforeWrite(ctx, c, args[0], scope)
				if err != nil {
					return err
				}
				if opts.Value, err = fitValue(cmd, opts.Value, old.GetBinding()); err != nil {
					return err
				}
				if opts.Generate, err = calls.UnlessFields(ctx, c, old, callerFlags(cmd), opts.Generate); err != nil {
					return err
				}
				if err := rotate(ctx, c, recorderOf(cmd), o, args[0], opts); err != nil {
					return err
				}
				warnOfDroppedFields(cmd, old)
				if len(opts.Value) > 0 {
					warnOfMisfit(cmd, args[0], opts.Value, old.GetBinding())
				}
				warnOfShadows(ctx, cmd, c, args[0], scope)
				return nil
			})
		},
	}
	addScopeFlags(cmd)
	f := cmd.Flags()
	f.Var(durationFlag{&grace}, "grace", "how long the previous version stays readable, such as 1h or 7d; 0s for no grace period (default 24h)")
	f.StringVar(&file, "file", "", "read the value from this file")
	f.IntVar(&keyBytes, "bytes", 0, "generate a random key of this many bytes, as URL-safe base64")
	f.IntVar(&length, "length", 0, "generate a random password of this length")
	f.StringVar(&alphabet, "alphabet", "", "characters to use in the password (default letters and digits)")
	f.StringVar(&verify, "verify", "", "shell command that tests the value on its standard input")
	f.DurationVar(&lease, "lease", 30*time.Second, "how long other rotations must wait if this one is interrupted; at least 1s")
	f.Var(durationFlag{&every}, "every", "only set the rotation interval, such as 90d; 0s removes the schedule")
	cmd.MarkFlagsMutuallyExclusive("file", "bytes", "length", "every")
	for _, other := range []string{"verify", "grace", "lease", "alphabet"} {
		cmd.MarkFlagsMutuallyExclusive("every", other)
	}
	return cmd
}

func rotate(ctx context.Context, c *client.Client, recorder importer.Recorder, o output, path string, opts client.RotateOptions) error {
	done, err := recorder.Rotate(ctx, c, path, opts)
	if err != nil {
		return err
	}
	result := map[string]any{
		"path": done.Path, "scope": done.Scope, "version": done.Version, "previous": done.Previous,
		"previous_until": done.PreviousUntil, "resumed": done.Resumed,
	}
	resumed := ""
	if done.Resumed {
		resumed = ". The value is not new: an interrupted rotation had staged it"
	}
	return o.one(result, "%s: version %d is current in %s; version %d is kept until %s%s",
		done.Path, done.Version, done.Scope, done.Previous, done.PreviousUntil.Format(time.RFC3339), resumed)
}

// rotationText is a secret's schedule for people.
func rotationText(s *hexrv1.SecretInfo) string {
	switch {
	case s.GetRotation() == nil:
		return "no schedule"
	case s.GetOverdue():
		return "every " + hexrv1.FormatDuration(s.GetRotation().AsDuration()) + ", overdue since " + when(s.GetRotationDueAt())
	}
	return "every " + hexrv1.FormatDuration(s.GetRotation().AsDuration()) + ", due " + when(s.GetRotationDueAt())
}

// chooseValue tells the rotation where its value comes from. It reads a given value before anything is asked of the cluster.
func chooseValue(cmd *cobra.Command, o *client.RotateOptions, file, alphabet string, length, keyBytes int) (err error) {
	switch {
	case alphabet != "" && length == 0:
		return exit.Usagef("--alphabet requires --length")
	case keyBytes != 0:
		o.Generate = client.Key(keyBytes)
	case length != 0:
		o.Generate = client.Password(length, alphabet)
	default:
		o.Value, err = readValue(cmd, "--file", file)
	}
	return err
}

// verifyBy runs a shell command with the value on its standard input. The command's output goes to standard error.
//
// A command that a signal stopped has given no verdict, and may have set the password already. Its signal can arrive before this
// process's own, so verifyBy interrupts the rotation itself, which keeps the staged value.
func verifyBy(cmd *cobra.Command, command string, interrupt context.CancelCauseFunc) func(context.Context, client.Secret) error {
	return func(ctx context.Context, s client.Secret) error {
		run := exec.CommandContext(ctx, "sh", "-c", command)
		run.Stdin, run.Stdout, run.Stderr = bytes.NewReader(s.Reveal()), cmd.ErrOrStderr(), cmd.ErrOrStderr()
		if who := called(cmd); who.Project != "" { // otherwise the shell has its own identity
			run.Env = who.Environment(environ.Shell())
		}
		err := run.Run()
		if gaveNoVerdict(err) {
			interrupt(fmt.Errorf("the test gave no verdict (%w), so the new version stays staged. After the lease expires, an agent's rotation with --bytes "+
				"or --length tests it again; any other rotation replaces it, so first check that the service is not using it", err))
		}
		return err
	}
}

// gaveNoVerdict reports whether a shell asks for another try, or a signal to stop has ended it or the command that it ran.
func gaveNoVerdict(err error) bool {
	const tryAgain = 75 // EX_TEMPFAIL of sysexits.h
	var exit *exec.ExitError
	if !errors.As(err, &exit) {
		return false
	}
	signal := syscall.Signal(exit.ExitCode() - 128) // as shells report it
	if status, ok := exit.Sys().(syscall.WaitStatus); ok && status.Signaled() {
		signal = status.Signal()
	}
	return exit.ExitCode() == tryAgain || slices.Contains([]syscall.Signal{syscall.SIGHUP, syscall.SIGINT, syscall.SIGTERM, syscall.SIGKILL}, signal)
}
