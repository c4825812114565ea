package remote

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ops/certdir"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ops/install"
	"github.com/hexrdev/hexrd/internal/certpem"
)

// Receive is the host's end, and reports its errors to the other. Once it has started to change files, it finishes even if the
// connection is lost, so that no certificate is left without its key.
func Receive(ctx context.Context, in io.Reader, out io.Writer) {
	send := func(r reply) {
		line, _ := json.Marshal(r) // its fields can't fail
		_, _ = fmt.Fprintf(out, "%s%s\n", replyMark, line)
	}
	o, err := negotiate(json.NewDecoder(io.LimitReader(in, maxOrders)), send)
	if err == nil {
		err = o.carryOut(ctx, send)
	}
	if err != nil {
		send(reply{Error: reason(err), Usage: errors.Is(err, exit.ErrUsage)})
		return
	}
	send(reply{Done: true})
}

// negotiate returns the final order. Until that is carried out, the new key exists only in memory.
func negotiate(in *json.Decoder, send func(reply)) (final order, _ error) {
	send(reply{})
	var first order
	if err := in.Decode(&first); err != nil {
		return final, err
	}
	found, err := first.Parcel.Find()
	if err != nil {
		return final, exit.WrongUsage(err)
	}
	key, keyPEM, err := certpem.NewKey()
	if err != nil {
		return final, err
	}
	public, err := x509.MarshalPKIXPublicKey(key.Public())
	if err != nil {
		return final, err
	}
	send(reply{Found: found, PublicKey: public})
	if err = in.Decode(&final); err == nil && final.NewKey && final.Parcel.Files != nil {
		final.Parcel.Files[certdir.KeyFile] = keyPEM
	}
	return final, err
}

func (o order) carryOut(ctx context.Context, send func(reply)) error {
	steps, err := o.Parcel.Plan()
	if err != nil {
		return exit.WrongUsage(err)
	}
	if err := install.CheckMachine(); err != nil && needsRoot(o.Parcel) && !o.DryRun {
		return err
	}
	return install.Run(ctx, steps, o.DryRun, func(step install.Step) error {
		send(reply{Step: step.What})
		return nil
	})
}

func needsRoot(p install.Parcel) bool { return p.Class() != "agent" }
