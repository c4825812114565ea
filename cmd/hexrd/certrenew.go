package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ops/certdir"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ops/remote"
	"github.com/hexrdev/hexrd/internal/shell"
)

func newCertRenewCommand(f *certFlags) *cobra.Command {
	var r certdir.Renewal
	var noSSH bool
	cmd := &cobra.Command{
		Use: "renew [NAME...]", Short: "Renew the named certificates, or all of them",
		Long: `Renew the named certificates, or all of them, even if they have expired. NAME is a subdirectory
of --dir, the absolute path of one that was moved, or an identity.

Certificates from "hexrd install --ssh" go to their hosts. If one fails, this continues with the
others, and exits with 1. It also names what has no host, and operators that were moved offline.

The keys don't change, so for the others copy only cert.pem to where it is used. Nodes and brokers reload
it without a restart. The warning in ` + "`hexrd status`" + ` clears once a caller has connected with
its new certificate, so restart other services and agents. For an identity that is no longer in use, delete its
directory and run ` + "`hexrd block`" + `.

Each certificate keeps its lifetime, but none outlasts its CA. One that already ends with the CA stays
as it is. If that leaves a certificate less than 30 days, this exits with 1: replace the CA.

If a key was lost or stolen, use --new-key. It prints the command that revokes the old certificate.`,
		RunE: f.withCA(func(cmd *cobra.Command, ca *certdir.CA, args []string) error {
			if r.DropOldCAs && len(args) > 0 {
				return exit.Usagef("--drop-old-ca renews all certificates: leave out the names")
			}
			var names []string
			for _, arg := range args {
				more, err := certDirectories(f.dir, knownDomain(ca.TrustDomain.Name()), arg)
				if err != nil {
					return err
				}
				names = append(names, slices.DeleteFunc(more, func(name string) bool { return slices.Contains(names, name) })...)
			}
			r.TTL = f.ttl
			renewed, err := ca.Renew(names, r)
			if err != nil {
				return err
			}
			if len(renewed) == 0 {
				return exit.Usagef("%s contains no NAME/%s to renew", f.dir, certdir.CertFile)
			}
			sent := remote.Renewal{Certificates: renewed}
			if r.Advertise != "" { // on the recorded host, an installation might start the node's old copy
				noSSH = true
				cmd.PrintErrf("Copy the certificate to the node's new machine, or run `hexrd install %s --ssh HOST`.\n", shell.Word(renewed[0].Dir))
			}
			if !noSSH {
				ctx, stop := untilSignal(cmd)
				defer stop()
				sent = remote.Renew(ctx, sshConfig(cmd), renewed)
			}
			err = showCertificates(cmd, sent.Certificates)
			sayNotExtended(cmd, renewed)
			usedSSH := !noSSH && len(sent.Unrecorded) < len(renewed)
			if usedSSH && len(sent.Unrecorded) > 0 {
				cmd.PrintErrf("No host is recorded for %s: copy the new files to any other machine that uses them.\n", strings.Join(sent.Unrecorded, ", "))
			}
			if usedSSH && len(args) == 0 {
				err = errors.Join(err, sayAbsentOperators(cmd, f))
			}
			if r.NewKey {
				sayHowToRevoke(cmd, renewed, usedSSH)
			}
			return errors.Join(err, sent.Err(), checkTimeLeft(ca, f.dir, renewed))
		}),
	}
	cmd.Flags().BoolVar(&r.NewKey, "new-key", false, "replace the private keys too")
	cmd.Flags().StringVar(&r.Advertise, "advertise", "", "a moved node's HOST[:PORT], which replaces the old one in its certificate and in NAME/hexrd.yaml")
	cmd.Flags().BoolVar(&r.DropOldCAs, "drop-old-ca", false, "remove the old CA from every ca.pem, as the last step after 'hexrd cert init --from'")
	cmd.Flags().BoolVar(&noSSH, "no-ssh", false, "only write the files, and contact no recorded host")
	cmd.Flags().String("binary", "", binaryUsage)
	return cmd
}

func sayAbsentOperators(cmd *cobra.Command, f *certFlags) error {
	absent, err := certdir.TrackOperators(cmd.Context(), f.dir)
	for _, name := range absent {
		cmd.PrintErrf("The operator %s was not renewed, because its directory is elsewhere. If it is retired, remove it from %s. Otherwise run:\n"+
			"  hexrd cert renew /PATH/TO/%s --dir %s --ca-key %s\n",
			name, filepath.Join(f.dir, certdir.OperatorsFile), shell.Word(name), shell.Word(f.dir), shell.Word(f.keyFile()))
	}
	return err
}

// certDirectories returns the subdirectories that an argument names: itself, or those of an identity.
func certDirectories(dir string, domain trustDomain, arg string) (names []string, _ error) {
	if _, err := os.Stat(filepath.Join(arg, certdir.CertFile)); err == nil && filepath.IsAbs(arg) {
		return []string{filepath.Clean(arg)}, nil
	}
	if _, err := os.Stat(filepath.Join(dir, arg)); err == nil || !strings.Contains(filepath.Clean(arg), "/") {
		return []string{filepath.Join(".", arg)}, nil
	}
	subject, err := domain.subject(arg)
	if err != nil {
		return nil, err
	}
	certs, err := certdir.List(dir)
	if err != nil {
		return nil, err
	}
	for _, c := range certs {
		if c.ID == subject || strings.HasPrefix(subject, "agent/") && strings.HasPrefix(hexrv1.SplitID(c.ID).Path, "/"+subject+"/") {
			names = append(names, filepath.Base(c.Dir))
		}
	}
	if len(names) == 0 {
		return nil, fmt.Errorf("%s has no certificate for %s: `hexrd cert list` shows what it has", dir, subject)
	}
	return names, nil
}

// sayHowToRevoke prints one command for each identity. The certificates are in the order of their issue, so it spares all of them.
func sayHowToRevoke(cmd *cobra.Command, renewed []certdir.Certificate, usedSSH bool) {
	cmd.PrintErrln()
	if !usedSSH {
		cmd.PrintErr("Copy cert.pem and key.pem to where they are used. ")
	}
	cmd.PrintErrln("The old certificates work until you revoke them:")
	said := map[string]bool{}
	for _, c := range renewed {
		switch path := hexrv1.SplitID(c.ID).Path; {
		case said[c.ID]:
		case strings.HasPrefix(path, "/hexr/node/"):
			cmd.PrintErrf("  # %s: only a new CA revokes a node's certificate; see `hexrd cert init --help`\n", path)
		default:
			cmd.PrintErrf("  hexrd block %s --issued-before %s\n", path, issueTimeText(c.IssuedAt))
		}
		said[c.ID] = true
	}
}
