// Package convert turns the stream of hexrd-export into the state of a new cluster.
package convert

import (
	"crypto/rand"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/fsm/settings"
	"github.com/hexrdev/hexrd/internal/export"
	"github.com/hexrdev/hexrd/seal"
)

// A part is held in memory, and ends with the secret that reaches one of these limits.
const (
	partSecrets = 1000
	partBytes   = 4 << 20
)

// ReadCluster reads the start of the stream, and refuses a cluster of another trust domain.
func ReadCluster(stream *gob.Decoder, trustDomain string) (c export.Cluster, err error) {
	switch err := stream.Decode(&c); {
	case err != nil:
		return c, fmt.Errorf("read the old cluster: %w", err)
	case c.Format != export.Format:
		return c, fmt.Errorf("the exporter writes format %d, and this hexrd reads format %d: build both from the same commit", c.Format, export.Format)
	case c.TrustDomain != trustDomain:
		return c, fmt.Errorf("the old cluster's trust domain is %s, but this node's SVID belongs to %s", c.TrustDomain, trustDomain)
	}
	return c, nil
}

// Settings splits the old cluster's settings into those that still exist, and the sorted names of the others.
func Settings(c export.Cluster) (kept map[string]string, dropped []string) {
	known := settings.Texts(&fsmpb.Settings{})
	kept, dropped = map[string]string{}, []string{}
	for name, value := range c.Settings {
		if _, exists := known[name]; exists {
			kept[name] = value
		} else {
			dropped = append(dropped, name)
		}
	}
	slices.Sort(dropped)
	return kept, dropped
}

// Parts yields first, and then the rest of the stream, with its values sealed by ring.
func Parts(first fsm.Import, stream *gob.Decoder, ring *seal.Keyring) iter.Seq2[fsm.Import, error] {
	trustDomain := first.First.GetBootstrap().GetTrustDomain()
	return func(yield func(fsm.Import, error) bool) {
		for more := yield(first, nil); more; {
			part, err := readPart(stream, ring, trustDomain)
			if errors.Is(err, io.EOF) {
				yield(part, nil)
				return
			}
			more = yield(part, err) && err == nil
		}
	}
}

// readPart returns the last part together with io.EOF.
func readPart(stream *gob.Decoder, ring *seal.Keyring, trustDomain string) (part fsm.Import, err error) {
	for size := 0; size < partBytes && len(part.Secrets) < partSecrets; {
		var s export.Secret
		if err := stream.Decode(&s); err != nil {
			return part, fmt.Errorf("read the old secrets: %w", err)
		}
		values, err := sealValues(s, ring, trustDomain)
		if err != nil {
			return part, err
		}
		for _, v := range values {
			size += len(v.Sealed)
		}
		part.Secrets = append(part.Secrets, fsm.ImportedSecret{Head: head(s), Values: values})
	}
	return part, nil
}

// sealValues seals the values of a secret, and wipes them.
func sealValues(s export.Secret, ring *seal.Keyring, trustDomain string) (map[uint64]fsm.ImportedValue, error) {
	scope, err1 := fsm.ParseScope(fsm.Caller{TrustDomain: trustDomain}, s.Scope)
	path, err2 := fsm.ParsePath(s.Path)
	if err := errors.Join(err1, err2); err != nil {
		return nil, fmt.Errorf("read the old secrets: %w", err)
	}
	record := fsm.RecordKey(ring, scope, path)
	values := map[uint64]fsm.ImportedValue{}
	for _, v := range s.Versions {
		if v.Destroyed {
			continue
		}
		place := seal.ValueContext{Cluster: ring.ClusterID(), Record: record[:]}
		rand.Read(place.RequestID[:])
		sealed, err := ring.SealValue(place, seal.NewPlaintext(v.Value))
		clear(v.Value)
		if err != nil {
			return nil, err
		}
		values[v.Number] = fsm.ImportedValue{Sealed: sealed, RequestID: place.RequestID[:], Labels: v.Labels}
	}
	return values, nil
}

func head(s export.Secret) *fsmpb.Head {
	h := &fsmpb.Head{
		Path: s.Path, Scope: s.Scope, Version: s.Latest, Current: s.Current, CurrentSince: s.CurrentSince, Previous: s.Previous,
		DeletedAt: s.DeletedAt, ByProvisioner: s.ByProvisioner, Generation: s.Generation, Period: s.Period, DueAt: s.DueAt, Overdue: s.Overdue,
	}
	for _, v := range s.Versions {
		h.Versions = append(h.Versions, &fsmpb.VersionMeta{
			Version: v.Number, CreatedAt: v.CreatedAt, Size: v.Size, Destroyed: v.Destroyed, Pending: v.Pending, ExpiresAt: v.ExpiresAt,
		})
	}
	if r := s.Rotation; r != nil {
		h.Rotation = &fsmpb.Rotation{
			Holder: r.Holder, Generation: r.Generation, LeaseUntil: r.LeaseUntil, Pending: r.Pending, Base: r.Base,
			ByProvisioner: r.ByProvisioner, Grace: r.Grace,
		}
	}
	return h
}
