package archive

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"strings"

	"filippo.io/age"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ops/bucket"
)

// sealedPrefix begins what age has sealed. No bundle in clear does: its first row would be longer than a row can be.
var sealedPrefix = []byte("age-encryption.org/")

var errNoReaders = errors.New("this archive's rows are encrypted: pass --reader on every run")

// readersOf returns the recipients that rows are encrypted for; with none, rows are written in clear. It records them in the
// archive, so that a later run can't write in clear by mistake. It never reads the recipients from the archive: anyone who can
// write to the bucket could then have rows encrypted for a key that no auditor has.
func readersOf(ctx context.Context, f *bucket.Folder, rows uint64, o Options) ([]age.Recipient, error) {
	if len(o.Readers) == 0 {
		return nil, cmp.Or(refuseSealed(ctx, f), refuseSealed(ctx, o.From))
	}
	text := []byte(strings.Join(o.Readers, "\n"))
	readers, err := age.ParseRecipients(bytes.NewReader(text)) //nolint:staticcheck // an archive keeps its readers, who may have X25519 keys
	if err != nil {
		return nil, fmt.Errorf("--reader must be an age public key (age1...), as printed by age-keygen: %w", err)
	}
	hasRows := f
	if rows == 0 {
		hasRows = o.From // they are copied as they are
	}
	if err := warnOfOtherReaders(ctx, hasRows, text, o.Log); err != nil {
		return nil, err
	}
	return readers, f.Put(ctx, readersFile, text)
}

// warnOfOtherReaders tells an auditor that new readers change nothing about the rows that an archive has. f may be nil.
func warnOfOtherReaders(ctx context.Context, f *bucket.Folder, readers []byte, log *slog.Logger) error {
	if f == nil {
		return nil
	}
	switch before, err := f.Get(ctx, readersFile); {
	case errors.Is(err, fs.ErrNotExist):
		log.Warn("previously archived rows stay in clear text, so don't publish this archive")
	case err != nil:
		return err
	case !bytes.Equal(before, readers):
		log.Warn("the readers have changed; keep the earlier readers' keys to decrypt previously archived rows")
	}
	return nil
}

// refuseSealed fails for an archive that has had readers. f may be nil.
func refuseSealed(ctx context.Context, f *bucket.Folder) error {
	if f == nil {
		return nil
	}
	if _, err := f.Get(ctx, readersFile); !errors.Is(err, fs.ErrNotExist) {
		return cmp.Or(err, errNoReaders)
	}
	return nil
}

func sealRows(bundle []byte, readers []age.Recipient) ([]byte, error) {
	if len(readers) == 0 {
		return bundle, nil
	}
	var out bytes.Buffer
	w, err := age.Encrypt(&out, readers...)
	if err != nil {
		return nil, err
	}
	if _, err := w.Write(bundle); err != nil {
		return nil, err
	}
	if err := w.Close(); err != nil {
		return nil, err
	}
	return out.Bytes(), nil
}

func openRows(data []byte, identities []age.Identity) ([]byte, error) {
	if !bytes.HasPrefix(data, sealedPrefix) {
		return data, nil
	}
	if len(identities) == 0 {
		return nil, errors.New("the rows are encrypted: pass your age identity file with --identity")
	}
	r, err := age.Decrypt(bytes.NewReader(data), identities...)
	if noMatch := (*age.NoIdentityMatchError)(nil); errors.As(err, &noMatch) {
		return nil, errors.New("some rows are encrypted for another reader: if the readers have changed, also pass each earlier key with --identity")
	}
	if err != nil {
		return nil, fmt.Errorf("decrypt rows: %w", err)
	}
	return io.ReadAll(r)
}
