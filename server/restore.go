package server

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/hexrdev/hexrd/cluster"
	"github.com/hexrdev/hexrd/cluster/clusterpb"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/datadir"
	"github.com/hexrdev/hexrd/internal/durable"
	"github.com/hexrdev/hexrd/internal/refusal"
	"github.com/hexrdev/hexrd/node"
	"github.com/hexrdev/hexrd/server/keyring"
	"github.com/hexrdev/hexrd/server/membership"
)

// Restore fills this node's data directory from a backup. The node is then the only voter of a new, closed epoch, as after
// `hexrd recover`. The directory must be empty, or belong to a node that waits for a cluster; that node then starts from the
// backup. If Restore fails, it leaves the directory as it was. If it is killed, the next Restore starts over.
func (from BackupSource) Restore(ctx context.Context, c Config) (b Backup, err error) {
	err = fillDataDir(ctx, c, func(identity *nodeIdentity) (err error) {
		b, err = restore(ctx, c, identity, from)
		return err
	})
	if err != nil {
		return Backup{}, err
	}
	return b, nil
}

// fillDataDir locks an empty data directory, marks it as unfinished and calls fill, which must write the keyring last. If fill
// fails, its files are removed.
func fillDataDir(ctx context.Context, c Config, fill func(*nodeIdentity) error) (err error) {
	if err := datadir.CheckFormat(c.DataDir); err != nil {
		return err
	}
	identity, err := openIdentity(ctx, c.Identity, c.logger())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, identity.source.Close()) }()
	if err := makeDataDir(c.DataDir, c.logger()); err != nil {
		return fmt.Errorf("create data directory: %w", err)
	}
	lock, err := durable.LockDir(c.DataDir) // a node takes it to make its keys, and to begin or join a cluster
	if errors.Is(err, durable.ErrLocked) {
		return errors.New("another `hexrd restore` or `hexrd convert` is using this directory, or a node is unsealing there: try again " +
			"when it is done. If the node can't reach its KMS, stop it or correct its unseal setting")
	}
	if err != nil {
		return fmt.Errorf("lock data directory: %w", err)
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	stay, err := beginRestore(c.DataDir)
	if err != nil {
		return err
	}
	unfinished := filepath.Join(c.DataDir, membership.RestoringFile)
	if err := fill(identity); err != nil {
		if left := removeBut(c.DataDir, stay); left != nil {
			return errors.Join(err, left)
		}
		// Remove this file last: while it exists, no node starts on the remaining files.
		return errors.Join(err, durable.SyncDir(c.DataDir), os.Remove(unfinished))
	}
	return os.Remove(unfinished)
}

// isHalfRestored reports that a restore is at work in a directory, or was killed before it wrote the keyring.
func isHalfRestored(dir string) bool {
	return membership.IsRestoring(dir) && !keyring.File{Dir: dir}.Exists()
}

// waitingFiles are what a node has before it belongs to a cluster.
var waitingFiles = []string{keyring.NodeKeyName, keyring.AuditKeyName}

// beginRestore makes membership.RestoringFile, and removes what a killed restore has left. It returns the files that are there
// then: a failed restore must not remove them with the backup.
func beginRestore(dir string) (stay []string, err error) {
	names, err := filesIn(dir)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		if slices.Contains(waitingFiles, name) {
			stay = append(stay, name)
		}
	}
	if len(names) > len(stay) && !isHalfRestored(dir) {
		return nil, fmt.Errorf("%s is not empty: use an empty directory, or stop the node, move an unwanted restore or init away, and restart it. "+
			"If it holds a surviving node, restore only a backup newer than the end of its log, which `hexrd recover` shows", dir)
	}
	if err := errors.Join(os.WriteFile(filepath.Join(dir, membership.RestoringFile), nil, 0o600), durable.SyncDir(dir)); err != nil {
		return nil, fmt.Errorf("restore: %w", err)
	}
	stay = append(stay, membership.RestoringFile)
	return stay, removeBut(dir, stay)
}

func restore(ctx context.Context, c Config, identity *nodeIdentity, from BackupSource) (Backup, error) {
	id, td := identity.nodeID, identity.td.Name()
	own, err := keyring.MakeOwnKeys(ctx, keyring.NodeKeyFile{Dir: c.DataDir, Logger: c.logger()}, c.Unseal, id)
	if err != nil {
		return Backup{}, err
	}
	if err := refuseSurvivors(ctx, c.Join, identity, own.Audit); err != nil {
		return Backup{}, err
	}
	u, err := unpack(ctx, node.Config{ID: id, Dir: c.DataDir, Address: c.advertise()}, from)
	if err != nil {
		return Backup{}, err
	}
	if u.TrustDomain != td {
		err = fmt.Errorf("the backup is from trust domain %s, but this node's SVID is from %s: use an SVID from the backup's trust domain", u.TrustDomain, td)
	} else {
		if from.BeforeRestore != nil {
			from.BeforeRestore(u.Backup)
		}
		err = u.survivor.Recover(u.Holdings, fsm.NodeSPIFFEID(td, id), &fsmpb.Recover{
			Reason: "restored from the backup of " + u.LastTime.UTC().Format(time.RFC3339), Closed: true,
			Member: &fsmpb.Member{Id: id, Address: c.advertise(), AuditKey: own.Audit.Public().(ed25519.PublicKey)},
		})
	}
	if err := errors.Join(err, u.survivor.Close()); err != nil {
		return Backup{}, fmt.Errorf("restore: %w", err)
	}
	// Last: a node does not start with a log and no keyring, so it never starts with half of a backup.
	return u.Backup, keyring.File{Dir: c.DataDir, Key: own.Node}.Save(u.keys)
}

// refuseSurvivors fails if a member of a cluster runs at one of the addresses. It may hold later writes than the backup, and it would
// be told to give them up once it meets the restored node.
func refuseSurvivors(ctx context.Context, addrs []string, identity *nodeIdentity, auditKey ed25519.PrivateKey) (err error) {
	peers := commandPeers(identity, cluster.Epoch{}, auditKey)
	defer func() { err = errors.Join(err, peers.Close()) }()
	// Certificates come first. Otherwise a pod that appears between the two steps would look like one that cannot be asked.
	presented := cluster.AskAll(ctx, addrs, func(ctx context.Context, addr string) (string, error) { return presentedID(ctx, addr), nil })
	for i, a := range cluster.AskAll(ctx, addrs, func(ctx context.Context, addr string) (*clusterpb.StatusResponse, error) {
		return peers.Status(ctx, "", addr)
	}) {
		const override = "To restore anyway, stop that node; for a drill, remove it from the join setting"
		switch {
		case errors.Is(a.Err, refusal.WrongCluster): // members say so to a node without a cluster
			return fmt.Errorf("a node with its data is running at %s and may have writes newer than the backup (`hexrd recover` there shows when "+
				"its log ends). %s", a.Member, override)
		case errors.Is(a.Err, refusal.NotReached) && strings.HasPrefix(presented[i].Value, fsm.NodeSPIFFEID(identity.td.Name(), "")):
			return fmt.Errorf("a node is running at %s, but cannot be asked whether it has data: check that both certificates are valid, "+
				"and that both trust bundles have the other's CA. %s", a.Member, override)
		}
	}
	return nil
}

// filesIn leaves out what a file system has for itself.
func filesIn(dir string) (names []string, err error) {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if e.Name() != "lost+found" {
			names = append(names, e.Name())
		}
	}
	return names, err
}

// removeBut removes all files but these.
func removeBut(dir string, stay []string) error {
	names, err := filesIn(dir)
	for _, name := range names {
		if !slices.Contains(stay, name) {
			err = errors.Join(err, durable.RemoveAll(filepath.Join(dir, name)))
		}
	}
	return err
}
