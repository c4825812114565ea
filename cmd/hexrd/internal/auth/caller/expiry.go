package caller

import (
	"context"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/spiffe/go-spiffe/v2/spiffeid"
	"github.com/spiffe/go-spiffe/v2/svid/x509svid"

	"github.com/hexrdev/hexrd/internal/certpem"
	"github.com/hexrdev/hexrd/internal/issuetime"
	"github.com/hexrdev/hexrd/internal/sleep"
	"github.com/hexrdev/hexrd/internal/textfile"
)

const (
	expiryReminder = 24 * time.Hour
	// expiryCheck is much shorter, because timers stand still while a machine is suspended.
	expiryCheck = time.Minute
)

// Expiry describes a certificate file that is due for renewal.
type Expiry struct {
	File string
	ID   spiffeid.ID
	At   time.Time
}

// PrintExpiry returns the warning of commands that write for a terminal.
func PrintExpiry(log io.Writer) func(Expiry) {
	return func(e Expiry) {
		_, _ = fmt.Fprintf(log, "hexrd: warning: %s expires at %s. Renew it, for example with `hexrd cert renew %s` in the CA's directory, and replace that file\n",
			e.File, e.At.Local().Format(time.DateTime), e.ID.Path())
	}
}

// ExpiryWatch warns of certificate files that are due for renewal, once a day for each. It is not safe for concurrent use.
type ExpiryWatch struct {
	files  []string
	warn   func(Expiry)
	warned map[string]time.Time // by file
}

// ExpiryWatch returns a watch of the certificate files of roles, or else of c's.
func (c Caller) ExpiryWatch(warn func(Expiry), roles ...Role) *ExpiryWatch {
	if len(roles) == 0 && c.client.Socket == "" {
		roles = []Role{{cert: c.client.CertFile}}
	}
	w := &ExpiryWatch{warn: warn, warned: map[string]time.Time{}}
	for _, r := range roles {
		if r.cert != "" {
			w.files = append(w.files, r.cert)
		}
	}
	return w
}

// Check reads the files again, so it notices a renewal.
func (w *ExpiryWatch) Check() {
	now := time.Now().Round(0) // by the wall clock
	for _, file := range w.files {
		if e, due := expiryOf(file, now); due && now.Sub(w.warned[file]).Abs() >= expiryReminder {
			w.warned[file] = now
			w.warn(e)
		}
	}
}

// Start checks now, and then in the background until ctx ends or stop is called. stop waits for that.
func (w *ExpiryWatch) Start(ctx context.Context) (stop func()) {
	w.Check()
	ctx, cancel := context.WithCancel(ctx)
	var checking sync.WaitGroup
	checking.Go(func() {
		for len(w.files) > 0 && sleep.For(ctx, expiryCheck) {
			w.Check()
		}
	})
	return func() {
		cancel()
		checking.Wait()
	}
}

// expiryOf skips a certificate that is invalid or has expired, since a call with it fails and says why.
func expiryOf(file string, now time.Time) (_ Expiry, due bool) {
	chain, _ := textfile.ReadRegular(file)
	leaf, err := certpem.Leaf(chain)
	if err != nil || now.Before(issuetime.RenewBy(leaf.NotBefore, leaf.NotAfter)) || now.After(leaf.NotAfter) {
		return Expiry{}, false
	}
	id, err := x509svid.IDFromCert(leaf)
	return Expiry{File: file, ID: id, At: leaf.NotAfter}, err == nil
}
