package server_test

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"google.golang.org/protobuf/proto"

	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
	"github.com/hexrdev/hexrd/server"
	"github.com/hexrdev/hexrd/server/keyring"
	"github.com/hexrdev/hexrd/store/storepb"
)

// TestOtherFormats: start and recover name the format and the way forward, and change no file.
func TestOtherFormats(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	for want, rewrite := range map[string]func(*testing.T, server.Config){
		"format 99, which is newer":           storeFormat(99),
		"format 13, which is older":           storeFormat(13),
		"Pebble's format 999, which is newer": writeFile("store/db/marker.format-version.999999.999", nil),
		"format 2 of the record":              writeFile("raft/end", logEnd(2)),
		"`hexrd convert`":                     writeFile("raft/log-store", []byte("wal\n")),
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			c := testcluster.Start(t, 1)
			c.Stop("n1")
			cfg := *c.Config("n1")
			rewrite(t, cfg)
			before := testcluster.Fingerprint(t, cfg.DataDir)
			_, startErr := server.Open(t.Context(), cfg)
			_, recoverErr := server.OpenRecovery(t.Context(), cfg)
			for _, err := range []error{startErr, recoverErr} {
				if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), " away") || strings.Contains(err.Error(), "damaged") {
					t.Errorf("got %v", err)
				}
			}
			if after := testcluster.Fingerprint(t, cfg.DataDir); !maps.Equal(before, after) {
				t.Errorf("the directory changed from\n%v\nto\n%v", before, after)
			}
		})
	}
}

func writeFile(name string, data []byte) func(*testing.T, server.Config) {
	return func(t *testing.T, cfg server.Config) {
		if err := os.WriteFile(filepath.Join(cfg.DataDir, name), data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func logEnd(format uint32) []byte {
	data := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32(nil, format), 0)
	return binary.BigEndian.AppendUint32(data, crc32.Checksum(data, crc32.MakeTable(crc32.Castagnoli)))
}

// storeFormat replaces the store's header, as another version of hexrd would write it.
func storeFormat(format uint32) func(*testing.T, server.Config) {
	return func(t *testing.T, cfg server.Config) {
		key, err := keyring.NodeKeyFile{Dir: cfg.DataDir, Logger: slog.Default()}.Open(t.Context(), cfg.Unseal)
		if err != nil {
			t.Fatal(err)
		}
		keys, err1 := keyring.File{Dir: cfg.DataDir, Key: key}.Open()
		db, err2 := pebble.Open(filepath.Join(cfg.DataDir, "store", "db"), &pebble.Options{DisableWAL: true})
		if err := errors.Join(err1, err2); err != nil {
			t.Fatal(err)
		}
		id := keys.Ring().ClusterID()
		header, err1 := proto.Marshal(&storepb.Header{Format: format, ClusterId: id[:]})
		sealed, err2 := keys.Ring().SealRow([]byte("row\x01"+string(id[:])+"h"), header)
		if err := errors.Join(err1, err2, db.Set([]byte("h"), sealed, pebble.NoSync), db.Flush(), db.Close()); err != nil {
			t.Fatal(err)
		}
	}
}
