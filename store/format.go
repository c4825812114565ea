package store

import (
	"errors"
	"fmt"
	"path/filepath"
	"strconv"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/atomicfs"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/seal"
)

// CheckFormat returns fsm.ErrUnknownFormat if another version of hexrd wrote the store in dir (Config.Dir). Unlike Open, it
// changes no file. It reports nothing else: Open finds a store that is missing, damaged or in use.
func CheckFormat(dir string, keys *seal.Keyring) error {
	for _, name := range []string{dbDir, nextDir} {
		if _, err := Inspect(filepath.Join(dir, name), keys); errors.Is(err, fsm.ErrUnknownFormat) {
			return err
		}
	}
	return nil
}

// newestFormat is that of a store at the highest feature level.
func newestFormat() uint32 { return storeFormat + fsm.MaxLevel() }

// otherFormat is the error for a store whose header names a format that this version can't open.
func otherFormat(format uint32) error {
	age, advice := "newer", "run the hexrd that wrote it, or a later one"
	if format < storeFormat {
		age, advice = "older", "no release wrote that format, so run the build that did"
	}
	return fmt.Errorf("%w: the store has format %d, which is %s than this hexrd's formats %d to %d; %s",
		fsm.ErrUnknownFormat, format, age, storeFormat, newestFormat(), advice)
}

// checkPebbleFormat refuses a database that a newer Pebble wrote. Pebble's own error for that can't be told from damage.
func checkPebbleFormat(dir string) error {
	marker, _ := atomicfs.ReadMarker(vfs.Default, dir, "format-version") // pebble.Open reports a failure
	if format, err := strconv.ParseUint(marker, 10, 64); err == nil && format > uint64(pebble.FormatNewest) {
		return fmt.Errorf("%w: the store has Pebble's format %d, which is newer than this hexrd's format %d; "+
			"run the hexrd that wrote it, or a later one", fsm.ErrUnknownFormat, format, uint64(pebble.FormatNewest))
	}
	return nil
}
