package main

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"
	"github.com/spiffe/go-spiffe/v2/spiffeid"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/certdir"
)

// certFlags are the flags that all `hexrd cert` commands share.
type certFlags struct {
	dir, caKey string
	ttl        time.Duration
}

func (f *certFlags) keyFile() string         { return cmp.Or(f.caKey, filepath.Join(f.dir, certdir.CAKeyFile)) }
func (f *certFlags) lifetime() time.Duration { return cmp.Or(f.ttl, certdir.DefaultTTL) }

// withCA returns a command's RunE, which opens the CA first.
func (f *certFlags) withCA(do func(*cobra.Command, *certdir.CA, []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		ca, err := certdir.Open(f.dir, f.keyFile())
		if err != nil {
			return usageError(err)
		}
		return do(cmd, ca, args)
	}
}

func newCertCommand() *cobra.Command {
	f := &certFlags{}
	cmd := &cobra.Command{Use: "cert", Short: "Create and renew certificates, for clusters without SPIRE"}
	cmd.PersistentFlags().StringVar(&f.dir, "dir", ".", "directory of the CA and its certificates")
	cmd.PersistentFlags().StringVar(&f.caKey, "ca-key", "", "file with the CA's private key (default: ca.key in --dir)")
	cmd.PersistentFlags().Var(lifetimeFlag{durationFlag{&f.ttl}}, "ttl", "lifetime of the certificates (default: 365d; renew keeps each one's lifetime)")
	cmd.AddCommand(newCertInitCommand(f), newCertIssueCommand(f), newCertRenewCommand(f), newCertManifestCommand(f))
	return cmd
}

func newCertInitCommand(f *certFlags) *cobra.Command {
	var nodes, hosts []string
	var operator string
	cmd := &cobra.Command{
		Use: "init TRUST-DOMAIN", Short: "Create a CA, and the files of the first nodes and the first operator", Args: cobra.ExactArgs(1),
		Long: `Create a CA that is valid for ten years, and a directory for each node and for the operator.

A node's directory has its certificate, config file and join token. Copy the files to
/etc/hexrd on its machine. Start all nodes, then run ` + "`hexrd init --from DIR`" + `.
A node with a loopback address runs in place: ` + "`hexrd start --config NODE/hexrd.yaml`" + `.`,
		Example: `  hexrd cert init prod.example --nodes node1,node2,node3 --operator ann
  hexrd cert init test.example --nodes n1=127.0.0.1:7001,n2=127.0.0.1:7002,n3=127.0.0.1:7003 --operator ann`,
		RunE: func(cmd *cobra.Command, args []string) error {
			td, err := spiffeid.TrustDomainFromString(args[0])
			if err != nil {
				return usageError(err)
			}
			first, err := certdir.FirstNodes(td, nodes, hosts, f.lifetime())
			if err != nil {
				return usageError(err)
			}
			if operator != "" {
				r, err := certdir.NewRequest(td, "/hexr/operator/"+operator, f.lifetime())
				if err != nil {
					return usageError(err)
				}
				first = append(first, r)
			}
			issued, err := certdir.Create(f.dir, f.keyFile(), td, first)
			if errors.Is(err, fs.ErrExist) {
				return usageError(fmt.Errorf("%w: use an empty --dir and distinct names, or `hexrd cert issue` to add a certificate", err))
			}
			if err != nil {
				return err
			}
			cmd.PrintErrf("Created a CA. Anyone who has %s can read every secret: move it offline once the cluster runs.\n", f.keyFile())
			return showCertificates(cmd, issued)
		},
	}
	cmd.Flags().StringSliceVar(&nodes, "nodes", nil, "the nodes as [ID=]HOST[:PORT], comma-separated; the ID defaults to the host name's first label")
	cmd.Flags().StringSliceVar(&hosts, "host", nil, "further host names for every node's certificate, such as a load balancer's")
	cmd.Flags().StringVar(&operator, "operator", "", "name of the first operator")
	return cmd
}

func newCertIssueCommand(f *certFlags) *cobra.Command {
	var hosts []string
	var name string
	cmd := &cobra.Command{
		Use: "issue IDENTITY", Short: "Issue a certificate for a person, service, agent or further node", Args: cobra.ExactArgs(1),
		Long: `Write a new directory with cert.pem, key.pem and ca.pem. IDENTITY is one of:

  TENANT/AGENT[/PROCESS]
  /hexr/CLASS/NAME          for operator, auditor, scraper, witness and keysync
  /hexr/CLASS/TENANT/NAME   for provisioner, broker and a tenant's auditor
  /hexr/node/ID             up to 63 characters of a-z, 0-9 and -

A node also gets a config file. It joins with a token from ` + "`hexrd token create ID`" + `.
To revoke a caller's certificate, use ` + "`hexrd block`" + `.`,
		Example: `  hexrd cert issue /hexr/operator/ben
  hexrd cert issue acme/bot --ttl 90d
  hexrd cert issue /hexr/node/node4 --host 10.0.0.4`,
		RunE: f.withCA(func(cmd *cobra.Command, ca *certdir.CA, args []string) error {
			r, err := certdir.NewRequest(ca.TrustDomain, args[0], f.lifetime())
			if err == nil {
				err = r.SetHosts(hosts)
			}
			if err != nil {
				return usageError(err)
			}
			if r.Name = cmp.Or(name, r.Name); filepath.Base(r.Name) != r.Name {
				return usageError(errors.New("--name cannot contain a slash"))
			}
			issued, err := ca.Issue(r)
			if errors.Is(err, fs.ErrExist) {
				return usageError(fmt.Errorf("%w: use `hexrd cert renew`, or choose another --name", err))
			}
			if err != nil {
				return err
			}
			return showCertificates(cmd, issued)
		}),
	}
	cmd.Flags().StringSliceVar(&hosts, "host", nil, "a node's HOST[:PORT], then any further host names (default: its ID)")
	cmd.Flags().StringVar(&name, "name", "", "name of the new directory (default: derived from the identity)")
	return cmd
}

func newCertRenewCommand(f *certFlags) *cobra.Command {
	return &cobra.Command{
		Use: "renew [NAME...]", Short: "Renew the named certificates, or all of them",
		Long: `Renew the certificates in the named subdirectories of --dir, or in all of them. Expired
certificates can be renewed too.

The keys don't change, so copy only each cert.pem to where it is used. Nodes reload it
without a restart. The warning in ` + "`hexrd status`" + ` clears once a caller has connected with
its new certificate, so restart services. For an identity that is no longer in use, delete its
directory and run ` + "`hexrd block`" + `.`,
		RunE: f.withCA(func(cmd *cobra.Command, ca *certdir.CA, names []string) error {
			renewed, err := ca.Renew(names, f.ttl)
			if err != nil {
				return err
			}
			if len(renewed) == 0 {
				return usageError(fmt.Errorf("%s contains no NAME/%s to renew", f.dir, certdir.CertFile))
			}
			return showCertificates(cmd, renewed)
		}),
	}
}

func newCertManifestCommand(f *certFlags) *cobra.Command {
	var release certdir.Release
	cmd := &cobra.Command{
		Use: "manifest", Short: "Print the Kubernetes objects that the Helm chart needs", Args: cobra.NoArgs,
		Long: `Print a namespace, a ConfigMap with the CA's certificate, and two Secrets with the certificates
and join tokens of the chart's pods. The output never contains the CA's key.

This issues any certificates that --dir lacks. Run it again after ` + "`hexrd cert renew`" + `,
and before you add nodes.`,
		Example: `  hexrd cert manifest | kubectl apply -f -`,
		RunE: f.withCA(func(cmd *cobra.Command, ca *certdir.CA, _ []string) error {
			if err := release.Validate(); err != nil {
				return usageError(err)
			}
			manifest, err := ca.Manifest(release, f.lifetime())
			if err == nil {
				_, err = cmd.OutOrStdout().Write(manifest)
			}
			return err
		}),
	}
	cmd.Flags().StringVar(&release.Namespace, "namespace", "hexrd", "namespace of the Helm release")
	cmd.Flags().StringVar(&release.Name, "release", "hexrd", "name of the Helm release")
	cmd.Flags().IntVar(&release.Nodes, "nodes", 3, "number of nodes; further nodes that --dir has are included too")
	return cmd
}

func showCertificates(cmd *cobra.Command, certs []certdir.Certificate) error {
	if len(certs) == 0 {
		return nil
	}
	t := outputOf(cmd).table("DIRECTORY\tSPIFFE-ID\tEXPIRES")
	for _, c := range certs {
		t.row(c, c.Dir, c.ID, local(c.ExpiresAt))
	}
	return t.end()
}
