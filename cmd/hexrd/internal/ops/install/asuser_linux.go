package install

import (
	"errors"
	"fmt"
	"os/user"
	"runtime"
	"strconv"

	"golang.org/x/sys/unix"
)

const noGroup = 65534

// asUser calls do with a user's access to files, so that the kernel decides about links, parent directories and ACLs. It needs root.
func asUser(uid int, do func()) error {
	groups, done := groupsOf(uid), make(chan error)
	go func() {
		runtime.LockOSThread() // never unlocked: these calls change only this thread, which exits with the goroutine
		err := errors.Join(unix.Setgroups(groups), unix.Setfsgid(groups[0]), unix.Setfsuid(uid))
		if now, _ := unix.SetfsuidRetUid(uid); now != uid { // setfsuid reports no failure
			err = unix.EPERM
		}
		if err == nil {
			do()
		}
		done <- err
	}()
	if err := <-done; err != nil {
		return fmt.Errorf("read files as user %d: %w", uid, err)
	}
	return nil
}

// groupsOf returns at least one group. The user may be unknown, since tar and rsync keep the IDs of another machine.
func groupsOf(uid int) (groups []int) {
	if u, err := user.LookupId(strconv.Itoa(uid)); err == nil {
		ids, _ := u.GroupIds()
		for _, id := range ids {
			if gid, err := strconv.Atoi(id); err == nil {
				groups = append(groups, gid)
			}
		}
	}
	if len(groups) == 0 {
		return []int{noGroup}
	}
	return groups
}
