package server

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"time"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/durable"
	"github.com/hexrdev/hexrd/internal/export"
	"github.com/hexrdev/hexrd/node"
	"github.com/hexrdev/hexrd/server/internal/convert"
	"github.com/hexrdev/hexrd/server/keyring"
)

// convertingDir is where the exporter copies the old nodes' sealed files. It is in the data directory, so the next attempt removes
// what a killed one has left.
const convertingDir = "converting"

// Conversion is the result of Convert.
type Conversion struct {
	ClusterID       [16]byte
	Secrets         uint64   // that are not deleted
	DroppedSettings []string // that were set in the old cluster, and no longer exist
	OldAuditRows    uint64
	OldAuditRoot    [32]byte
}

// Convert fills this node's data directory with the state of a cluster of release 8f0e94c. The node is then the only voter of a new
// cluster, with new keys. exporter runs hexrd-export, which may use the directory work. The rules for the data directory, and for a
// failure or a kill, are those of Restore.
func Convert(ctx context.Context, c Config, exporter func(ctx context.Context, work string, out io.Writer) error) (result Conversion, err error) {
	err = fillDataDir(ctx, c, func(identity *nodeIdentity) error {
		ctx, cancel := context.WithCancel(ctx)
		in, out := io.Pipe()
		exited := make(chan struct{})
		go func() { // the stream ends with io.EOF only if the exporter has succeeded
			defer close(exited)
			work := filepath.Join(c.DataDir, convertingDir)
			err := exporter(ctx, work, out)
			_ = out.CloseWithError(errors.Join(err, durable.RemoveAll(work)))
		}()
		defer func() {
			cancel()
			_ = in.Close()
			<-exited
		}()
		result, err = importCluster(ctx, c, identity, gob.NewDecoder(in))
		return err
	})
	return result, err
}

func importCluster(ctx context.Context, c Config, identity *nodeIdentity, stream *gob.Decoder) (Conversion, error) {
	id, td := identity.nodeID, identity.td.Name()
	old, err := convert.ReadCluster(stream, td)
	if err != nil {
		return Conversion{}, err
	}
	own, err := keyring.MakeOwnKeys(ctx, keyring.NodeKeyFile{Dir: c.DataDir, Logger: c.logger()}, c.Unseal, id)
	if err != nil {
		return Conversion{}, err
	}
	ring, err := keyring.New()
	if err != nil {
		return Conversion{}, err
	}
	cfg := node.Config{
		ID: id, Dir: c.DataDir, Address: c.advertise(), Keys: ring, AuditKey: own.Audit.Public().(ed25519.PublicKey),
		Logger: slog.New(slog.DiscardHandler),
	}
	settings, dropped := convert.Settings(old)
	first := fsm.Import{First: firstAccess(cfg, old), Settings: settings, Blocks: old.Blocks}
	if err := node.Import(cfg, convert.Parts(first, stream, ring)); err != nil {
		return Conversion{}, err
	}
	secrets, err := beginEpoch(ctx, cfg, old)
	if err != nil {
		return Conversion{}, err
	}
	result := Conversion{ClusterID: ring.ClusterID(), Secrets: secrets, DroppedSettings: dropped, OldAuditRows: old.AuditRows, OldAuditRoot: old.AuditRoot}
	// Last: until the keyring exists, no node starts from this directory.
	return result, keyring.File{Dir: c.DataDir, Key: own.Node}.Save(ring)
}

// firstAccess initializes the new cluster. Its audit row names the node, whose SVID the command ran with.
func firstAccess(c node.Config, old export.Cluster) *fsmpb.Access {
	salt := make([]byte, 16)
	rand.Read(salt)
	return &fsmpb.Access{
		Node: c.ID, Caller: fsm.NodeSPIFFEID(old.TrustDomain, c.ID), Svid: fsmpb.SVIDKind_SVID_KIND_NONE, Salt: salt,
		Seen: max(time.Now().UnixNano(), old.Time),
		Op: &fsmpb.Access_Bootstrap{Bootstrap: &fsmpb.Bootstrap{
			TrustDomain: old.TrustDomain, Member: &fsmpb.Member{Id: c.ID, Address: c.Address, AuditKey: c.AuditKey}, Keys: fsm.KeyReports(c.Keys),
			Level: fsm.MaxLevel(),
		}},
	}
}

// beginEpoch records the conversion as a recovery, and counts the secrets. The new epoch makes watches with an old cursor resync,
// and its audit row ties the old audit's root into the new audit. The epoch begins open, because a conversion loses no block.
func beginEpoch(ctx context.Context, c node.Config, old export.Cluster) (secrets uint64, err error) {
	survivor, err := node.OpenSurvivor(c)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, survivor.Close()) }()
	h, err := survivor.Holdings(ctx)
	if err != nil {
		return 0, err
	}
	reason := fmt.Sprintf("converted from cluster %x, whose audit has %d rows and the root %x", old.ID, old.AuditRows, old.AuditRoot)
	return h.Secrets, survivor.Recover(h, fsm.NodeSPIFFEID(old.TrustDomain, c.ID), &fsmpb.Recover{Reason: reason})
}
