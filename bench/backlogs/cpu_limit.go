package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
)

// periodMicros is the kernel's default period of a CPU quota.
const periodMicros = 100_000

// limitCPU moves processes into a new cgroup with a CPU quota. The caller has to remove the returned
// folder after they have ended, also if there is an error.
func limitCPU(cores float64, pids []int) (dir string, err error) {
	// The high weight gives the processes their quota on a busy machine too.
	root, quotaFile, weightFile, weight := "/sys/fs/cgroup/cpu", "cpu.cfs_quota_us", "cpu.shares", 8192
	if _, err := os.Stat("/sys/fs/cgroup/cgroup.controllers"); err == nil { // version 2
		root, quotaFile, weightFile, weight = "/sys/fs/cgroup", "cpu.max", "cpu.weight", 800
	}
	dir, err = os.MkdirTemp(root, "ringd-backlogs-")
	if err != nil {
		return "", fmt.Errorf("a CPU limit needs root: %w", err)
	}
	write := func(file string, n int) error {
		return os.WriteFile(filepath.Join(dir, file), []byte(strconv.Itoa(n)), 0)
	}
	err = errors.Join(write(quotaFile, int(cores*periodMicros)), write(weightFile, weight))
	for _, pid := range pids {
		err = errors.Join(err, write("cgroup.procs", pid))
	}
	return dir, err
}
