package main

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/contexts"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ops/certdir"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/program"
)

func newContextCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "context", Short: "Manage the clusters that you use with --context",
		Long: `A context holds a cluster's addresses, its CA and your identities there. With --context NAME or
HEXR_CONTEXT, each command picks the identity that it needs. To choose one yourself, use
NAME:CLASS, as in prod:provisioner/acme. There is no default context.`,
	}
	cmd.AddCommand(newContextAddCommand(),
		&cobra.Command{Use: "list", Short: "List your contexts", Args: cobra.NoArgs, RunE: listContexts},
		&cobra.Command{
			Use: "remove NAME", Short: "Remove a context and its sign-in; certificates stay", Args: cobra.ExactArgs(1),
			RunE: func(cmd *cobra.Command, args []string) error {
				ended, err := contexts.Remove(cmd.Context(), args[0])
				revokeSignIn(cmd, ended)
				return err
			},
		})
	return cmd
}

func newContextAddCommand() *cobra.Command {
	var from string
	var dirs []string
	cmd := &cobra.Command{
		Use: "add NAME", Short: "Add a context, or add to one", Args: cobra.ExactArgs(1),
		Long: `Store --addr, a copy of the CA, and identities from --identity, --cert and --key, or --socket.
Certificates are used where they are, so renewals apply. An existing context keeps what you
leave out, and has one identity for each class. To sign in instead, use 'hexrd login'.`,
		Example: `  hexrd context add prod --from certs
  hexrd context add prod --addr node1:7443,node2:7443 --identity certs/ann --identity certs/acme-ann`,
		RunE: func(cmd *cobra.Command, args []string) error {
			cfg, err := callerConfig(cmd)
			if err != nil {
				return err
			}
			if from != "" && len(cfg.Flags.Addrs) == 0 {
				cfg.Flags.Addrs, err = certdir.Addresses(from)
			}
			if from != "" && err == nil && cfg.Flags.CertFile == "" {
				var operator string
				operator, err = certdir.Operator(from)
				dirs = slices.Insert(dirs, 0, operator)
			}
			if err != nil {
				return exit.WrongUsage(err)
			}
			var before *contexts.SignIn
			added, err := contexts.Update(cmd.Context(), args[0], func(c *contexts.Context) error {
				before = c.SignIn
				if err := holdIdentities(c, cfg.Flags, dirs); err != nil {
					return exit.WrongUsage(err)
				}
				return cmp.Or(setCluster(c, cfg.Flags), setBroker(c, cmd))
			})
			if err != nil {
				return err
			}
			if added.SignIn == nil { // another CA ends the sign-in
				revokeSignIn(cmd, before)
			}
			v := viewOfContext(added)
			return outputOf(cmd).one(v, "context %s has %s: use it with --context %[1]s", v.Name, cmp.Or(strings.Join(v.Classes, ", "), "no identity yet"))
		},
	}
	cmd.Flags().StringVar(&from, "from", "", "directory of 'hexrd cert init': use its nodes, its CA and its operator")
	cmd.Flags().StringArrayVar(&dirs, "identity", nil, "certificate directory from 'hexrd cert issue'; can be repeated")
	addBrokerFlag(cmd)
	return cmd
}

func holdIdentities(c *contexts.Context, flags client.Config, dirs []string) error {
	for _, dir := range dirs {
		id, err := contexts.Certificate(filepath.Join(dir, certdir.CertFile), filepath.Join(dir, certdir.KeyFile))
		if err != nil {
			return err
		}
		c.Hold(id)
		bundle := filepath.Join(filepath.Dir(id.Cert), certdir.BundleFile)
		if _, err := os.Stat(bundle); err != nil || flags.BundleFile != "" {
			continue
		}
		if err := c.CopyBundle(bundle); err != nil { // the directory may go offline
			return err
		}
	}
	switch {
	case (flags.CertFile == "") != (flags.KeyFile == ""):
		return errors.New("give --cert and --key together")
	case flags.CertFile != "":
		id, err := contexts.Certificate(flags.CertFile, flags.KeyFile)
		if err != nil {
			return err
		}
		c.Hold(id)
	case flags.Socket != "":
		c.Hold(contexts.Identity{Class: "workload-api", Socket: flags.Socket})
	}
	return nil
}

// setCluster applies --addr and --bundle, and checks that the context is complete.
func setCluster(c *contexts.Context, flags client.Config) error {
	if len(flags.Addrs) > 0 {
		if !slices.Equal(c.Addrs, flags.Addrs) {
			c.Members = nil
		}
		c.Addrs, c.TrustDomain = flags.Addrs, cmp.Or(os.Getenv(client.TrustDomainEnv), c.TrustDomain)
	}
	if flags.BundleFile != "" {
		if err := c.CopyBundle(flags.BundleFile); err != nil {
			return exit.WrongUsage(err)
		}
	}
	var newest contexts.Identity
	if len(c.Held) > 0 {
		newest = c.Held[len(c.Held)-1]
	}
	err := c.Client(client.Config{}, newest).Validate()
	switch {
	case len(c.Addrs) == 0:
		err = errors.New("a new context needs --addr, with the host:port of one or more nodes")
	case c.Bundle == "" && newest.Socket == "":
		err = errors.New("the context needs --bundle, with the cluster's ca.pem")
	case err == nil:
		return nil
	}
	return exit.WrongUsage(err)
}

func addBrokerFlag(cmd *cobra.Command) {
	cmd.Flags().String("broker", "", "tls://HOST:PORT of the broker that 'hexrd run' uses in this context; '' removes it")
}

// setBroker applies --broker.
func setBroker(c *contexts.Context, cmd *cobra.Command) (err error) {
	if flag := cmd.Flag("broker"); flag.Changed {
		if c.Broker = flag.Value.String(); c.Broker != "" {
			_, _, err = program.ParseRemote(c.Broker)
		}
	}
	return err
}

// contextView is a context without its tokens.
type contextView struct {
	Name    string   `json:"name"`
	Addrs   []string `json:"addresses"`
	Broker  string   `json:"broker,omitempty"`
	Person  string   `json:"person"`
	Classes []string `json:"classes"`
}

func viewOfContext(c contexts.Context) contextView {
	v := contextView{Name: c.Name, Addrs: c.Addrs, Broker: c.Broker, Classes: []string{}}
	for _, id := range c.Identities() {
		v.Classes = append(v.Classes, id.Class)
	}
	if c.SignIn != nil {
		v.Person = c.SignIn.Person
	}
	return v
}

func listContexts(cmd *cobra.Command, _ []string) error {
	names, failed := contexts.Names()
	t := outputOf(cmd).table("NAME\tADDRESSES\tSIGNED IN AS\tCLASSES")
	for _, name := range names {
		c, err := contexts.Load(name)
		if failed = errors.Join(failed, err); err == nil {
			v := viewOfContext(c)
			t.row(v, name, strings.Join(v.Addrs, ","), cmp.Or(v.Person, "-"), cmp.Or(strings.Join(v.Classes, ", "), "-"))
		}
	}
	return errors.Join(t.end(), failed)
}
