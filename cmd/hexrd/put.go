package main

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/spf13/cobra"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker"
	"github.com/hexrdev/hexrd/client"
)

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
	cmd.Flags().Var(durationFlag{&rotation}, "rotation", "time between rotations, such as 90d; 0s: no schedule; left out: as it was")
	cmd.Flags().StringVar(&canary, "canary", "", "a trap that no agent needs: a read is refused; with --canary=block its SPIFFE ID is also blocked")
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

// suggestBroker tells whoever has put a known service's key as a plain secret that a broker could hide it.
func suggestBroker(cmd *cobra.Command, variable string, resp *hexrv1.PutResponse) {
	if service, known := broker.PresetOf(variable); known && resp.GetBinding() == nil {
		cmd.PrintErrf("hexrd: agents can read %s. `hexrd put --broker %s` hides it, and on your own machine `hexrd run --import`\n", resp.GetPath(), service.Name)
	}
}

func addExpiresFlag(cmd *cobra.Command, after *time.Duration) {
	cmd.Flags().Var(lifetimeFlag{durationFlag{after}}, "expires", "destroy this version after that time, such as 1h or 7d; later ones stay, and earlier ones are still read by their number")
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
