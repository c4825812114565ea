package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
)

// cpuGroups are cgroups (v1) below this process's own. Their weight keeps other work on the machine from taking their time.
type cpuGroups struct {
	parent string
	dirs   map[int]string // by process
}

func openCPUGroups() (*cpuGroups, error) {
	list, _ := os.ReadFile("/proc/self/cgroup")
	own := regexp.MustCompile(`(?m)^\d+:cpu(?:,cpuacct)?:(.*)$`).FindSubmatch(list)
	if own == nil {
		return nil, errors.New("this benchmark needs Linux with cgroup v1")
	}
	return &cpuGroups{parent: filepath.Join("/sys/fs/cgroup/cpu", string(own[1])), dirs: map[int]string{}}, nil
}

// limit moves a process into a group of its own, which may use this many cores.
func (g *cpuGroups) limit(pid int, cores float64) error {
	const period, weight = 100_000, 65_536
	dir := filepath.Join(g.parent, fmt.Sprint("hexrd-bench-", pid))
	if err := os.Mkdir(dir, 0o750); err != nil {
		return fmt.Errorf("create a cgroup, which needs root: %w", err)
	}
	g.dirs[pid] = dir
	return errors.Join(setCgroup(dir, "cpu.shares", weight), setCgroup(dir, "cpu.cfs_quota_us", int(cores*period)), setCgroup(dir, "cgroup.procs", pid))
}

// close moves the processes back, and removes their groups.
func (g *cpuGroups) close() (err error) {
	for pid, dir := range g.dirs {
		err = errors.Join(err, setCgroup(g.parent, "cgroup.procs", pid), os.Remove(dir))
	}
	return err
}

func setCgroup(dir, name string, value int) error {
	return os.WriteFile(filepath.Join(dir, name), []byte(strconv.Itoa(value)), 0o600)
}
