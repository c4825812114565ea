package backup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ops/bucket"
)

// In a folder, a backup is named hexrd-OWNER-TIME.backup.
const (
	namePrefix = "hexrd-"
	timeFormat = "20060102T150405Z"
	nameSuffix = ".backup"
)

// owner is a cluster's part in the names of its backups.
type owner string

// ownerOf includes the epoch, so that a recovered cluster never prunes backups from before the recovery, which may hold what it
// lost. The original of a restored cluster may even still run, and write its backups to the same place.
func ownerOf(clusterID, epoch string) owner {
	if epoch == "" {
		return owner(clusterID)
	}
	return owner(clusterID + "." + epoch)
}

func (o owner) prefix() string { return namePrefix + string(o) + "-" }

func (o owner) nameAt(at time.Time) string {
	return o.prefix() + at.UTC().Format(timeFormat) + nameSuffix
}

// timeOf returns the time at the end of a backup's name, or false if there is none.
func timeOf(name string) (time.Time, bool) {
	at, err := time.Parse(timeFormat+nameSuffix, name[strings.LastIndex(name, "-")+1:])
	return at, err == nil
}

// gave reports whether name is one that the owner gives its backups. A copy that an operator renamed is not.
func (o owner) gave(name string) bool {
	at, ok := timeOf(name)
	return ok && name == o.nameAt(at)
}

// newest returns the time of the owner's newest backup before limit; zero: it has none in the folder.
func (o owner) newest(ctx context.Context, f *bucket.Folder, limit time.Time) (newest time.Time, err error) {
	h, err := o.holdings(ctx, f, limit)
	if len(h.backups) > 0 {
		newest, _ = timeOf(h.backups[len(h.backups)-1])
	}
	return newest, err
}

// prune keeps the owner's newest backups, counted from the one just made. It deletes the older ones, and the unfinished uploads among them.
func (o owner) prune(ctx context.Context, f *bucket.Folder, made string, keep int) error {
	names, err := f.List(ctx, o.prefix())
	if err != nil {
		return err
	}
	var old []string
	for _, name := range slices.Backward(names) {
		switch {
		case name > made: // a wrong clock has named it
		case keep > 0 && o.gave(name):
			keep--
		case keep <= 0 && (o.gave(name) || strings.HasSuffix(name, bucket.UnfinishedSuffix)):
			old = append(old, name)
		}
	}
	return f.Delete(ctx, old...)
}

// askForName returns the error for a user who named a folder in place of a backup. It lists the newest one of each owner.
func askForName(ctx context.Context, f *bucket.Folder) error {
	names, err := f.List(ctx, namePrefix)
	if err != nil {
		return err
	}
	names = slices.DeleteFunc(names, func(name string) bool { _, whole := timeOf(name); return !whole })
	if len(names) == 0 {
		return errors.New("this directory has no backup named by hexrd: specify the backup file, or the directory that contains the backups")
	}
	newest := map[string]string{} // names sort by their time within an owner
	for _, name := range names {
		owner := name[:strings.LastIndex(name, "-")]
		newest[owner] = max(newest[owner], name)
	}
	names = slices.SortedFunc(maps.Values(newest), func(a, b string) int {
		atA, _ := timeOf(a)
		atB, _ := timeOf(b)
		return atA.Compare(atB)
	})
	return fmt.Errorf("this is a directory: specify a backup in it. These are the latest of each cluster and epoch, "+
		"newest last (backups that you named yourself are not listed, and may be newer):\n%s", strings.Join(names, "\n"))
}
