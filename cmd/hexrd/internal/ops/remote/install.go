package remote

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ops/certdir"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ops/install"
	"github.com/hexrdev/hexrd/internal/shell"
)

// dryRunTTL is the lifetime of the certificate with which a host plans a dry run.
const dryRunTTL = time.Minute

var errInterrupted = errors.New("interrupted: it is safe to repeat the command")

// Config is what the installations of one command share.
type Config struct {
	CAKey   string        // empty: in the CA's directory; read only if a host needs a new key
	Binary  string        // the hexrd for hosts that this program doesn't fit
	Timeout time.Duration // to connect
	DryRun  bool
	Stderr  io.Writer
	Show    func(install.Step) error // called as the host starts each step
}

// Install installs a subdirectory of the CA's directory on a host, and records that.
func Install(ctx context.Context, c Config, host string, what install.Config) error {
	d, err := newDelivery(c, host, what)
	if err != nil {
		return exit.WrongUsage(err)
	}
	return d.run(ctx)
}

// delivery is one directory's installation on one host.
type delivery struct {
	Config
	host   string
	cert   certdir.Certificate
	parcel install.Parcel
	was    certdir.Record
	next   certdir.Record // to store after a success
}

func newDelivery(c Config, host string, what install.Config) (_ *delivery, err error) {
	if name := filepath.Base(what.Dir); name == "." || name == ".." { // the host needs the real name
		if what.Dir, err = filepath.Abs(what.Dir); err != nil {
			return nil, err
		}
	}
	d := &delivery{Config: c, host: host}
	if d.parcel, err = install.Pack(what); err != nil {
		return nil, err
	}
	if class := d.parcel.Class(); class == "operator" || class == "provisioner" {
		return nil, fmt.Errorf("--ssh is for nodes, services and agents, and would delete this %s's key here: give a service its own identity with `hexrd cert issue`", class)
	}
	certs, err := certdir.List(what.Dir, ".")
	if err != nil {
		return nil, err
	}
	d.cert = certs[0]
	if d.was, err = d.cert.Record(); err != nil {
		return nil, err
	}
	d.next = d.was
	d.next.Host = host
	if d.parcel.Continues(d.was.Command) { // `audit ship` must not take over the archive's unit
		d.parcel.Name = cmp.Or(what.Name, d.was.Name)
	}
	if len(what.Addrs) > 0 {
		d.next.Addrs = what.Addrs
	}
	if len(what.Command) > 0 {
		d.next.Command, d.next.ProxyLogin, err = d.parcel.PublicCommand()
	}
	return d, err
}

func (d *delivery) caDir() string { return filepath.Dir(d.cert.Dir) }

// run changes the directory only after the host has succeeded, so it can be repeated after any failure.
func (d *delivery) run(ctx context.Context) (err error) {
	defer func() {
		if err != nil && ctx.Err() != nil { // neither the host nor its program is to blame
			err = errInterrupted
		}
	}()
	s, err := openSession(ctx, d.Config, d.host, needsRoot(d.parcel))
	if err != nil {
		return err
	}
	defer s.close()
	if err := s.awaitReceiver(d.Binary); err != nil {
		return err
	}
	offer, err := s.ask(order{Parcel: identityOf(d.parcel)})
	if err != nil {
		return err
	}
	o, err := d.decide(offer.Found, offer.PublicKey)
	if err != nil {
		return exit.WrongUsage(err)
	}
	r, err := s.ask(o)
	for ; err == nil && !r.Done; r, err = s.next() {
		if err := d.Show(install.Step{What: hexrv1.Printable(r.Step)}); err != nil {
			return err
		}
	}
	if err == nil && !d.DryRun {
		err = d.record(ctx, o)
	}
	if err == nil && d.moves(offer.Found) { // a host that has the key may be the same one under a new name, or may have a copy
		err = d.Show(install.Step{What: "note: renewals no longer go to " + d.recordedPlace() +
			". If that is a separate installation, stop it, or give it another directory from `hexrd cert issue --name`"})
	}
	return err
}

// moves reports whether the record names another host or service.
func (d *delivery) moves(found install.Presence) bool {
	return d.was.Host != "" && (d.was.Host != d.host || d.was.Name != found.Service)
}

func (d *delivery) recordedPlace() string {
	if d.was.Name == "" {
		return d.was.Host
	}
	return d.was.Host + " (hexrd@" + d.was.Name + ")"
}

// identityOf leaves only the certificates in a parcel.
func identityOf(p install.Parcel) install.Parcel {
	files := map[string][]byte{certdir.CertFile: p.Files[certdir.CertFile]}
	if bundle, ok := p.Files[certdir.BundleFile]; ok {
		files[certdir.BundleFile] = bundle
	}
	p.Files = files
	return p
}

// decide lets a host keep its key only if the directory certifies that key, and has no copy of it. So a key that
// `hexrd cert renew --new-key` replaced is never signed again, even if its host was down then.
func (d *delivery) decide(found install.Presence, publicKey []byte) (o order, err error) {
	o = order{Parcel: d.parcel, NewKey: !found.HasKey || d.cert.HasKey(), DryRun: d.DryRun}
	o.Parcel.Name = cmp.Or(o.Parcel.Name, found.Service)
	switch {
	case d.moves(found) && !found.HasKey && !d.parcel.Replace:
		return o, fmt.Errorf("%s is already installed on %s, where it would no longer be renewed. To move it, add --replace. "+
			"To run both, get another directory from `hexrd cert issue --name`", d.cert.Dir, d.recordedPlace())
	case d.parcel.Renewal && (!found.Installed || !found.HasKey && !d.cert.HasKey()):
		return o, fmt.Errorf("the host no longer has this certificate's key. To give it a new one, run `%s`", d.commandLine())
	case d.parcel.Renewal:
		o.Parcel = identityOf(o.Parcel)
	case found.Service != "" && !found.Installed:
		o.Parcel, err = d.withRecordedSettings(o.Parcel)
	case found.Service != "" && len(d.next.Command) == 0:
		return o, fmt.Errorf("give the service's command after --, so that it is recorded for the host's replacement. "+
			"On the host, `systemctl cat hexrd@%s` shows it", hexrv1.Printable(found.Service))
	}
	if err == nil && o.NewKey {
		o.Parcel.Files[certdir.CertFile], err = d.certify(publicKey)
	}
	return o, err
}

// withRecordedSettings completes a service that the host doesn't have yet.
func (d *delivery) withRecordedSettings(p install.Parcel) (_ install.Parcel, err error) {
	if len(p.Command) == 0 {
		if p.Command = d.was.Command; d.was.ProxyLogin {
			return p, errors.New("the proxy's login was not recorded: install this directory with its command and --upstream-proxy after --")
		}
	}
	if p.Addrs = d.next.Addrs; len(p.Addrs) == 0 {
		p.Addrs, err = certdir.Addresses(d.caDir())
	}
	return p, err
}

func (d *delivery) certify(publicKey []byte) ([]byte, error) {
	if !certdir.IsCADir(d.caDir()) {
		return nil, fmt.Errorf("%s must be in the directory of `hexrd cert init`, whose CA signs the host's key", d.cert.Dir)
	}
	ca, err := certdir.Open(d.caDir(), cmp.Or(d.CAKey, filepath.Join(d.caDir(), certdir.CAKeyFile)))
	if err != nil {
		return nil, err
	}
	if d.DryRun {
		return ca.Certify(d.cert, publicKey, dryRunTTL)
	}
	return ca.Certify(d.cert, publicKey, 0)
}

func (d *delivery) record(ctx context.Context, done order) error {
	d.next.Name = done.Parcel.Name
	err := d.cert.SetRecord(d.next)
	if err == nil && done.NewKey {
		d.cert, err = d.cert.Supersede(done.Parcel.Files[certdir.CertFile])
	}
	if err == nil {
		_, err = certdir.TrackOperators(ctx, d.caDir())
	}
	return err
}

// commandLine returns the command that installs the directory.
func (d *delivery) commandLine() string {
	line := "hexrd install " + shell.Word(d.cert.Dir) + " --ssh " + shell.Word(d.host)
	if d.CAKey != "" {
		line += " --ca-key " + shell.Word(d.CAKey)
	}
	if d.Binary != "" {
		line += " --binary " + shell.Word(d.Binary)
	}
	return line
}
