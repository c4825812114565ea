package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
)

const maxValue = 1 << 20

func newPutCommand() *cobra.Command {
	var file string
	var labels []string
	var expected uint64
	var rotation, expires time.Duration
	var canary string
	cmd := &cobra.Command{
		Use:   "put PATH",
		Short: "Write the next version of a secret",
		Long: `Write the next version of a secret. The value is read from --file, from standard
input, or on a terminal from a prompt that does not echo: never from an argument,
which other users could see. The newline at the end of a single line of text is left out.

With --broker, no agent can read the value: "hexrd run" starts programs that use it.
A provisioner says so, and for which service, together with the value:

  hexrd put api-keys/openai --broker openai --agent acme/my-agent < key
  hexrd put api-keys/jira --broker custom --to https://acme.atlassian.net/rest \
      --basic ann@acme.com --tenant acme < key
  hexrd put api-keys/own --broker custom --to https://api.own.io/v2 --methods GET,POST \
      --header 'X-Key: {}' --tenant acme < key

Later puts and rotations keep that, unless they say otherwise.`,
		Args: onePath,
		RunE: func(cmd *cobra.Command, args []string) error {
			o := outputOf(cmd)
			opts, err := putOptions(labels, given(cmd, "expected-version", expected))
			if err != nil {
				return err
			}
			if opts.Binding, err = bindingOf(cmd); err != nil {
				return err
			}
			opts.Canary, opts.Rotation, opts.ExpiresIn = canary, given(cmd, "rotation", rotation), expires
			value, err := readValue(cmd, file)
			if err != nil {
				return err
			}
			return withClient(cmd, func(ctx context.Context, c *client.Client) error {
				if opts.Scope, err = scopeOf(ctx, cmd, c); err != nil {
					return err
				}
				resp, err := c.Put(ctx, args[0], value, opts)
				if err != nil {
					return err
				}
				return showPut(o, resp)
			})
		},
	}
	addScopeFlags(cmd)
	addBindingFlags(cmd)
	addExpiresFlag(cmd, &expires)
	cmd.Flags().StringVar(&file, "file", "", "file with the value")
	cmd.Flags().StringArrayVar(&labels, "label", nil, "metadata as NAME=VALUE; not secret; can be repeated")
	cmd.Flags().Uint64Var(&expected, "expected-version", 0, "the version that must be the latest; 0: there is none")
	cmd.Flags().Var(durationFlag{&rotation}, "rotation", "time between rotations, such as 90d; 0s: no schedule; none: as it was")
	cmd.Flags().StringVar(&canary, "canary", "", "a trap that no agent needs: a read is refused; with =block its SPIFFE ID is also blocked")
	cmd.Flags().Lookup("canary").NoOptDefVal = "refuse"
	return cmd
}

func onePath(_ *cobra.Command, args []string) error {
	switch {
	case len(args) == 0:
		return errors.New("name the secret's path")
	case len(args) > 1 || strings.Contains(args[0], "="):
		return errors.New("one path only, and a value is never an argument: put and rotate take it from --file or standard input")
	}
	return nil
}

// showPut also says where the value may go, since a put may inherit a binding or lack one that was expected.
func showPut(o output, resp *hexrv1.PutResponse) error {
	readers := "not brokered"
	if resp.GetBinding() != nil {
		readers = "which brokers alone send to " + bindingText(resp.GetBinding(), " and ")
	}
	return o.one(resp, "%s: version %d in %s, %s", resp.GetPath(), resp.GetVersion(), resp.GetScope(), readers)
}

func addExpiresFlag(cmd *cobra.Command, after *time.Duration) {
	cmd.Flags().Var(durationFlag{after}, "expires", "destroy this value after that time, such as 1h or 7d; that of a later put or rotation stays")
}

func putOptions(labels []string, expected *uint64) (client.PutOptions, error) {
	o := client.PutOptions{Expected: expected}
	for _, l := range labels {
		name, value, ok := strings.Cut(l, "=")
		if !ok || name == "" {
			return o, usageError(errors.New("--label: use NAME=VALUE"))
		}
		if o.Metadata == nil {
			o.Metadata = map[string]string{}
		}
		o.Metadata[name] = value
	}
	return o, nil
}

func readValue(cmd *cobra.Command, file string) ([]byte, error) {
	endBySignal()
	in := cmd.InOrStdin()
	if f, ok := in.(*os.File); ok && file == "" && term.IsTerminal(int(f.Fd())) {
		_, _ = fmt.Fprint(cmd.ErrOrStderr(), "Value, not shown (one line; --file takes more): ")
		value, err := readHidden(int(f.Fd()))
		_, _ = fmt.Fprintln(cmd.ErrOrStderr())
		if err == nil && len(value) == 0 {
			err = usageError(errors.New("nothing was typed, and nothing was changed"))
		}
		return value, err
	}
	if file != "" && file != "-" {
		f, err := os.Open(file)
		if err != nil {
			return nil, fmt.Errorf("read value: %w", err)
		}
		defer func() { _ = f.Close() }()
		in = f
	}
	value, err := io.ReadAll(io.LimitReader(in, maxValue+1))
	if err != nil {
		return nil, fmt.Errorf("read value: %w", err)
	}
	if len(value) > maxValue {
		return nil, usageError(fmt.Errorf("the value is larger than %d bytes", maxValue))
	}
	if value = withoutNewline(value); len(value) == 0 && file != os.DevNull {
		return nil, usageError(errors.New("the value is empty, and nothing was changed: check what feeds the command, or say --file " + os.DevNull + " for an empty one"))
	}
	return value, nil
}

// withoutNewline removes the final newline from a value that is one line of text. echo and editors add it, and it would
// break every request that has the value in a header. Values of several lines and binary values stay as they are.
func withoutNewline(value []byte) []byte {
	line := bytes.TrimSuffix(bytes.TrimSuffix(value, []byte("\n")), []byte("\r"))
	if !utf8.Valid(line) || bytes.ContainsFunc(line, unicode.IsControl) {
		return value
	}
	return line
}

// addScopeFlags adds --scope, and its short forms for provisioners and operators: --agent TENANT/AGENT and --tenant
// TENANT.
func addScopeFlags(cmd *cobra.Command) {
	cmd.Flags().String("scope", "", "a process of the agent, or a full scope")
	cmd.Flags().String("agent", "", "TENANT/AGENT: the agent's scope")
	cmd.Flags().String("tenant", "", "TENANT: the whole tenant's scope")
	cmd.MarkFlagsMutuallyExclusive("scope", "agent", "tenant")
}

func scopeOf(ctx context.Context, cmd *cobra.Command, c *client.Client) (string, error) {
	get := func(name string) string { return cmd.Flag(name).Value.String() }
	short := get("tenant")
	if strings.Contains(short, "/") {
		return "", usageError(errors.New("--tenant: name a tenant alone; TENANT/AGENT goes with --agent"))
	}
	if a := get("agent"); a != "" {
		if strings.Count(a, "/") != 1 {
			return "", usageError(errors.New("--agent: use TENANT/AGENT"))
		}
		short = a
	}
	if short == "" {
		return get("scope"), nil
	}
	who, err := c.WhoAmI(ctx)
	if err != nil {
		return "", err
	}
	return "spiffe://" + hexrv1.SplitID(who.GetTakenFor()).TrustDomain + "/agent/" + short + "/*", nil
}
