package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// Snapshot makes a crash-consistent copy of a running member's data directory. It pauses the member meanwhile.
func (m *Member) Snapshot(ctx context.Context, to string) error {
	if err := m.Pause(); err != nil {
		return err
	}
	err := Wait(ctx, m.Name+" to pause", func(context.Context) error { return m.checkPaused() })
	if err == nil {
		err = os.CopyFS(to, os.DirFS(m.Dir))
	}
	return errors.Join(err, m.Resume())
}

// checkPaused returns an error while a thread of the process has yet to finish its system call.
func (m *Member) checkPaused() error {
	threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", m.proc.Pid()))
	for _, path := range threads {
		stat, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		if !bytes.Contains(stat, []byte(") T ")) {
			return fmt.Errorf("%s shows a thread that is not stopped", path)
		}
	}
	return err
}
