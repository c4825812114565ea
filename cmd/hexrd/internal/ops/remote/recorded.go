package remote

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ops/certdir"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ops/install"
)

// Reinstall installs every subdirectory of dir that is recorded for a host. It continues after a failure.
func Reinstall(ctx context.Context, c Config, host, dir string) error {
	certs, err := certdir.List(dir)
	if err != nil {
		return err
	}
	var nodes, others []string
	for _, cert := range certs {
		switch r, err := cert.Record(); {
		case err != nil:
			return err
		case r.Host == host && cert.IsNode():
			nodes = append(nodes, cert.Dir)
		case r.Host == host:
			others = append(others, cert.Dir)
		}
	}
	if len(nodes)+len(others) == 0 {
		return exit.Usagef("nothing is recorded for this host: name a DIR, or work in the CA's directory, where `hexrd cert list` shows the hosts")
	}
	var failures error
	for _, dir := range slices.Concat(nodes, others) { // a service may need the node
		if err := Install(ctx, c, host, install.Config{Dir: dir}); err != nil {
			failures = errors.Join(failures, fmt.Errorf("%s: %w", dir, err))
		}
		if errors.Is(failures, errUnreachable) || ctx.Err() != nil {
			break
		}
	}
	return failures
}

// Renewal is the outcome of Renew.
type Renewal struct {
	Certificates []certdir.Certificate // as they are now: a host's new key gets another certificate
	Unrecorded   []string              // the directories without a host
	failures     []string
}

// Renew sends renewed certificates to their recorded hosts, one at a time. It continues after a failure, and tries an unreachable
// host only once.
func Renew(ctx context.Context, c Config, certs []certdir.Certificate) Renewal {
	result, down := Renewal{Certificates: slices.Clone(certs)}, map[string]bool{}
	for i, cert := range certs {
		r, err := cert.Record()
		switch {
		case err != nil:
			result.failures = append(result.failures, err.Error())
			continue
		case r.Host == "":
			result.Unrecorded = append(result.Unrecorded, cert.Dir)
			continue
		case down[r.Host]:
			err = errUnreachable
		default:
			result.Certificates[i], err = renewOn(ctx, c, r.Host, cert)
		}
		if down[r.Host] = errors.Is(err, errUnreachable); err != nil {
			result.failures = append(result.failures, fmt.Sprintf("%s on %s: %s", cert.Dir, r.Host, reason(err)))
		} else {
			_, _ = fmt.Fprintf(c.Stderr, "Installed %s on %s.\n", cert.Dir, r.Host)
		}
	}
	return result
}

func renewOn(ctx context.Context, c Config, host string, cert certdir.Certificate) (certdir.Certificate, error) {
	d, err := newDelivery(c, host, install.Config{Dir: cert.Dir, Renewal: true})
	if err != nil {
		return cert, err
	}
	d.Show = func(step install.Step) error {
		if strings.HasPrefix(step.What, "warning: ") || strings.HasPrefix(step.What, "note: ") {
			_, _ = fmt.Fprintf(c.Stderr, "%s on %s: %s\n", cert.Dir, host, step.What)
		}
		return nil
	}
	err = d.run(ctx)
	return d.cert, err
}

// Err lists the installations that failed.
func (r Renewal) Err() error {
	if len(r.failures) == 0 {
		return nil
	}
	return fmt.Errorf("these may still use their old certificates, so fix the cause and renew them again:\n  %s\n"+
		"If a host has a new address, run `hexrd install DIR --ssh NEW` for each of its directories", strings.Join(r.failures, "\n  "))
}

// reason returns an error's text without the mark of a usage error.
func reason(err error) string { return strings.TrimPrefix(err.Error(), exit.ErrUsage.Error()+": ") }
