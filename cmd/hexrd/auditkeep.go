package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/types/known/timestamppb"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ops/certdir"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ops/install"
)

// A new cluster gets a period for audit_keep together with its archiver. Only an operator may set that, so the archiver cannot.
// What installs the archiver does: `hexrd install`, or the chart's `hexrd init`.
const (
	auditKeep        = "audit_keep"
	defaultAuditKeep = 90 * 24 * time.Hour
)

func setDefaultAuditKeep(ctx context.Context, o output, c *client.Client) error {
	if _, err := c.SetSetting(ctx, auditKeep, defaultAuditKeep.String()); err != nil {
		return err
	}
	return o.step(install.Step{What: "set audit_keep to 90d: the nodes delete audit rows that are archived and older than that"})
}

// takesDefaultAuditKeep reports whether a cluster is new: it has no archive, no row that the default would delete, and no operator
// has set audit_keep. Only the audit log tells an operator's 0 from no value.
func takesDefaultAuditKeep(ctx context.Context, c *client.Client) (bool, error) {
	status, err := c.Status(ctx)
	if err != nil || status.GetLastArchive() != nil {
		return false, err
	}
	for row, err := range c.AuditQuery(ctx, &hexrv1.QueryRequest{Operation: audit.OpSettingsSet.String(), Outcome: "granted"}) {
		if err != nil || strings.HasPrefix(row.GetDetail(), auditKeep+"=") {
			return false, err
		}
	}
	old, err := c.AuditPage(ctx, &hexrv1.QueryRequest{Until: timestamppb.New(time.Now().Add(-defaultAuditKeep)), PageSize: 1})
	return err == nil && len(old.GetRows()) == 0, err
}

// initAuditKeep is for the chart's Job. That may find a cluster from its own earlier attempt, or on the volumes of an earlier release.
func initAuditKeep(ctx context.Context, o output, c *client.Client, existed bool) error {
	if existed {
		if isNew, err := takesDefaultAuditKeep(ctx, c); !isNew {
			return err
		}
	}
	return setDefaultAuditKeep(ctx, o, c)
}

// withDefaultAuditKeep runs an installation, and then sets audit_keep if that has installed a new cluster's archiver.
// It asks the cluster beforehand, because the archiver records its first archive at once.
func withDefaultAuditKeep(cmd *cobra.Command, args []string, installation func() error) error {
	if len(args) < 3 || !slices.Equal(args[1:3], []string{"audit", "archive"}) {
		return installation()
	}
	ctx, o, isNew := cmd.Context(), outputOf(cmd), false
	c, failure := dialCertDir(ctx, filepath.Join(args[0], ".."))
	if failure == nil {
		defer func() { _ = c.Close() }()
		isNew, failure = takesDefaultAuditKeep(ctx, c)
	}
	if err := installation(); err != nil {
		return err
	}
	if isNew {
		failure = setDefaultAuditKeep(ctx, o, c)
	}
	var settings map[string]string
	if failure == nil {
		settings, failure = c.Settings(ctx)
	}
	const advice = "the nodes never delete audit rows. To delete archived rows after 90 days, run `hexrd settings set audit_keep 90d` as an operator"
	switch {
	case failure != nil:
		return o.step(install.Step{What: fmt.Sprintf("could not check audit_keep (%v). If it is 0s, %s", failure, advice)})
	case settings[auditKeep] == "0s":
		return o.step(install.Step{What: "audit_keep is 0s, so " + advice})
	}
	return nil
}

// dialCertDir calls the nodes of a CA's directory as its operator. The environment may be set up for another cluster.
func dialCertDir(ctx context.Context, dir string) (*client.Client, error) {
	addresses, _ := certdir.Addresses(dir)
	operator, err := certdir.Operator(dir)
	if err != nil || len(addresses) == 0 {
		return nil, errors.New("the service's directory is not beside those of the nodes and of one operator")
	}
	file := func(name string) string { return filepath.Join(operator, name) }
	return client.Dial(ctx, client.Config{
		Addrs: addresses, CertFile: file(certdir.CertFile), KeyFile: file(certdir.KeyFile), BundleFile: file(certdir.BundleFile),
	})
}
