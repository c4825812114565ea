package main

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spiffe/go-spiffe/v2/spiffeid"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ops/certdir"
	"github.com/hexrdev/hexrd/internal/unsealkind"
	"github.com/hexrdev/hexrd/server/unseal"
)

// certFlags are the flags that all `hexrd cert` commands share.
type certFlags struct {
	dir, caKey string
	ttl        time.Duration
}

func (f *certFlags) keyFile() string { return cmp.Or(f.caKey, filepath.Join(f.dir, certdir.CAKeyFile)) }

// withCA returns a command's RunE, which opens the CA first, and ends with a warning if the CA is in its last year.
func (f *certFlags) withCA(do func(*cobra.Command, *certdir.CA, []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		ca, err := certdir.Open(f.dir, f.keyFile())
		if err != nil {
			return exit.WrongUsage(err)
		}
		defer warnOfCAExpiry(cmd, ca.Expires())
		return do(cmd, ca, args)
	}
}

func newCertCommand() *cobra.Command {
	f := &certFlags{}
	cmd := &cobra.Command{Use: "cert", Short: "Create and renew certificates, for clusters without SPIRE"}
	cmd.PersistentFlags().StringVar(&f.dir, "dir", ".", "directory of the CA and its certificates")
	cmd.PersistentFlags().StringVar(&f.caKey, "ca-key", "", "file with the CA's private key (default: ca.key in --dir)")
	cmd.PersistentFlags().Var(lifetimeFlag{durationFlag{&f.ttl}}, "ttl",
		"lifetime of the certificates (default: the CA's for nodes, services and the first operator, 365d for others; renew keeps each one's)")
	cmd.AddCommand(newCertInitCommand(f), newCertIssueCommand(f), newCertListCommand(f), newCertRenewCommand(f), newCertManifestCommand(f))
	return cmd
}

// firstCertificates are the flags of `hexrd cert init`.
type firstCertificates struct {
	nodes, hosts, unseal []string
	operator, from       string
}

func (c firstCertificates) plan(f *certFlags, domain string) (p certdir.Plan, err error) {
	if c.from != "" {
		if p, err = certdir.Replacement(c.from, f.dir, f.ttl); err == nil && domain != "" && domain != p.TrustDomain.Name() {
			err = fmt.Errorf("%s has the trust domain %s, and a cluster cannot change it", c.from, p.TrustDomain)
		}
		return p, err
	}
	if domain == "" {
		return p, errors.New("name a trust domain, such as prod.example, or replace a CA with --from")
	}
	if p.TrustDomain, err = spiffeid.TrustDomainFromString(domain); err != nil {
		return p, err
	}
	if p.Requests, err = certdir.FirstNodes(p.TrustDomain, c.nodes, c.hosts, f.ttl); err != nil {
		return p, err
	}
	for _, name := range c.unseal {
		if _, err := unseal.Parse(name); err != nil {
			return p, err
		}
	}
	if err := certdir.SetUnsealers(p.Requests, c.unseal); err != nil || c.operator == "" {
		return p, err
	}
	operator, err := certdir.FirstOperator(p.TrustDomain, c.operator, f.ttl)
	p.Requests = append(p.Requests, operator)
	return p, err
}

const replaceCASteps = `Finish each step on all nodes, services and clients before you start the next:
  1. Copy only the new ca.pem, which has both CAs.
  2. Copy the new cert.pem and key.pem.
  3. Run ` + "`hexrd cert renew --drop-old-ca`" + ` in the new directory, and copy ca.pem again.
For hosts of "hexrd install --ssh", step 1 is to copy the new ca.pem into each old NAME directory and
install that again. Step 2 is "hexrd cert renew" in the new directory. Renewals do their own copying.
If the old CA has already expired, skip step 1, and copy ca.pem with the other files in step 2.`

func newCertInitCommand(f *certFlags) *cobra.Command {
	var first firstCertificates
	cmd := &cobra.Command{
		Use: "init {TRUST-DOMAIN | --from OLD}", Short: "Create a CA, and the files of the first nodes and the first operator", Args: cobra.MaximumNArgs(1),
		Long: `Create a CA that is valid for ten years, and a directory for each node and for the operator.
Their certificates last as long as the CA.

A node's directory has its certificate, config file and join token. Put it on its machine with
"hexrd install NODE --ssh HOST". Once all nodes run, run ` + "`hexrd init --from DIR`" + `.
A node with a loopback address runs in place: ` + "`hexrd start --config NODE/hexrd.yaml`" + `.

--unseal says what decrypts the nodes' keys at each start. It is required unless all nodes have loopback
addresses, in which case each gets a key file in its directory.

` + unsealkind.Choices + `

--from replaces a CA. It reissues all its certificates with new keys, and needs none of the old keys.
Each keeps its lifetime. One that ends with the old CA gets at least the default of "hexrd cert issue",
or a year if it is an auditor's that had no more.
` + replaceCASteps,
		Example: `  hexrd cert init prod.example --nodes node1,node2,node3 --operator ann --unseal tpm:
  hexrd cert init test.example --nodes n1=127.0.0.1:7001,n2=127.0.0.1:7002,n3=127.0.0.1:7003 --operator ann
  hexrd cert init --from old-ca --dir new-ca`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			plan, err := first.plan(f, cmd.Flags().Arg(0))
			if err != nil {
				return exit.WrongUsage(err)
			}
			issued, err := certdir.Create(f.dir, f.keyFile(), plan)
			if errors.Is(err, fs.ErrExist) {
				return exit.Usagef("%w: use an empty --dir and distinct names, or `hexrd cert issue` to add a certificate", err)
			}
			if err != nil {
				return err
			}
			cmd.PrintErrf("Created a CA. Anyone who has %s can read every secret: move it offline once the cluster runs.\n", f.keyFile())
			sayWhenNodesExpire(cmd, issued)
			if first.from != "" {
				cmd.PrintErrln(replaceCASteps)
			}
			return showCertificates(cmd, issued)
		},
	}
	cmd.Flags().StringSliceVar(&first.nodes, "nodes", nil, "the nodes as [ID=]HOST[:PORT], comma-separated; the ID defaults to the host name's first label")
	cmd.Flags().StringSliceVar(&first.hosts, "host", nil, "further host names for every node's certificate, such as a load balancer's")
	cmd.Flags().StringSliceVar(&first.unseal, "unseal", nil, "the nodes' unsealers, comma-separated; any one is enough to start a node")
	cmd.Flags().StringVar(&first.operator, "operator", "", "name of the first operator")
	cmd.Flags().StringVar(&first.from, "from", "", "directory of the CA to replace")
	for _, other := range []string{"nodes", "host", "unseal", "operator"} {
		cmd.MarkFlagsMutuallyExclusive("from", other)
	}
	return cmd
}

func newCertIssueCommand(f *certFlags) *cobra.Command {
	var hosts []string
	var name string
	cmd := &cobra.Command{
		Use: "issue IDENTITY", Short: "Issue a certificate for a person, service, agent or further node", Args: cobra.ExactArgs(1),
		Long: `Write a new directory with cert.pem, key.pem and ca.pem. IDENTITY is one of:

  TENANT/AGENT[/ROLE]
  /hexr/CLASS/NAME          for operator, auditor, backup, scraper, witness and keysync
  /hexr/CLASS/TENANT/NAME   for provisioner, broker and a tenant's auditor
  /hexr/node/ID             up to 63 characters of a-z, 0-9 and -

The certificates of nodes and of the cluster's services (auditor, backup, scraper, witness and keysync)
last as long as the CA. The others last a year.

A node also gets a config file, with the other nodes' KMS keys or TPM as its unsealers. It joins with
a token from ` + "`hexrd token create ID`" + `.
To replace a lost certificate, use ` + "`hexrd cert renew --new-key`" + `.`,
		Example: `  hexrd cert issue /hexr/operator/ben
  hexrd cert issue acme/bot --ttl 90d
  hexrd cert issue /hexr/node/node4 --host 10.0.0.4`,
		RunE: f.withCA(func(cmd *cobra.Command, ca *certdir.CA, args []string) error {
			r, err := certdir.NewRequest(ca.TrustDomain, args[0], f.ttl)
			if err == nil {
				err = r.SetHosts(hosts)
			}
			if err != nil {
				return exit.WrongUsage(err)
			}
			if r.Name = cmp.Or(name, r.Name); filepath.Base(r.Name) != r.Name {
				return exit.Usagef("--name cannot contain a slash")
			}
			ca.InheritUnsealers(&r)
			issued, err := ca.Issue(r)
			if errors.Is(err, fs.ErrExist) {
				return exit.Usagef("%w: use `hexrd cert renew`, with --new-key if the key was lost, or choose another --name", err)
			}
			if err != nil {
				return err
			}
			sayUnsealers(cmd, issued[0])
			return showCertificates(cmd, issued)
		}),
	}
	cmd.Flags().StringSliceVar(&hosts, "host", nil, "a node's HOST[:PORT], then any further host names (default: its ID)")
	cmd.Flags().StringVar(&name, "name", "", "name of the new directory (default: derived from the identity)")
	return cmd
}

// sayUnsealers says what will unseal a new node, or asks for that choice.
func sayUnsealers(cmd *cobra.Command, c certdir.Certificate) {
	switch names := c.Unsealers(); {
	case len(names) > 0:
		cmd.PrintErrf("The node unseals with %s, as set in %s.\n", strings.Join(names, ", "), c.ConfigFile())
	case c.IsNode():
		cmd.PrintErrf("Before you install this node, %v\n", unsealkind.NotChosen(`"unseal" in `+c.ConfigFile()))
	}
}

func newCertListCommand(f *certFlags) *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List the certificates in --dir; this needs no private key", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if _, err := os.Stat(filepath.Join(f.dir, certdir.BundleFile)); err != nil {
				return exit.Usagef("%w: set --dir to the directory of `hexrd cert init`", err)
			}
			certs, err := certdir.List(f.dir)
			if err != nil {
				return err
			}
			defer sayCAExpiry(cmd, f.dir)
			return showCertificates(cmd, certs)
		},
	}
}

func newCertManifestCommand(f *certFlags) *cobra.Command {
	var release certdir.Release
	cmd := &cobra.Command{
		Use: "manifest", Short: "Print the Kubernetes objects that the Helm chart needs", Args: cobra.NoArgs,
		Long: `Print a namespace, a ConfigMap with the CA's certificate, and two Secrets with the certificates
and join tokens of the chart's pods. The output never contains the CA's key.

This issues any certificates that --dir lacks, and --ttl applies only to those. Run it again
after ` + "`hexrd cert renew`" + `, and before you add nodes.`,
		Example: `  hexrd cert manifest | kubectl apply -f -`,
		RunE: f.withCA(func(cmd *cobra.Command, ca *certdir.CA, _ []string) error {
			if err := release.Validate(); err != nil {
				return exit.WrongUsage(err)
			}
			manifest, certs, err := ca.Manifest(release, f.ttl)
			if err != nil {
				return err
			}
			sayWhenNodesExpire(cmd, certs)
			_, err = cmd.OutOrStdout().Write(manifest)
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
	type row struct {
		certdir.Certificate
		Host string `json:"host,omitempty"`
	}
	rows, hostColumn := make([]row, len(certs)), ""
	for i, c := range certs {
		record, _ := c.Record() // a renewal reports a damaged one
		if rows[i] = (row{c, record.Host}); record.Host != "" {
			hostColumn = "\tHOST"
		}
	}
	t := outputOf(cmd).table("DIRECTORY\tSPIFFE-ID\tEXPIRES\tISSUED" + hostColumn)
	for _, c := range rows {
		expires := local(c.ExpiresAt)
		if time.Now().After(c.ExpiresAt) {
			expires += " (expired)"
		}
		columns := []any{c.Dir, c.ID, expires, issueTimeText(c.IssuedAt)}
		if hostColumn != "" {
			columns = append(columns, cmp.Or(c.Host, "-"))
		}
		t.row(c, columns...)
	}
	return t.end()
}
