package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/internal/member"
)

// secondClusterHint is the advice if the directory or a port is in use.
const secondClusterHint = `For a second cluster, on free ports: "make run DEV_DIR=NEW_DIR BASE_PORT=0", or "ringd dev --dir NEW_DIR --base-port 0"`

// prepare locks --dir, and checks that all members can start. It must be called before anything
// else changes the directory, which a running cluster may use. The caller closes the lock after the
// members have ended.
func (c *devConfig) prepare() (lock io.Closer, err error) {
	if err := os.MkdirAll(c.dir, 0o700); err != nil {
		return nil, fmt.Errorf("--dir: %w", err)
	}
	lock, err = datadir.Lock(c.dir)
	if inUse, ok := errors.AsType[*datadir.InUseError](err); ok {
		return nil, fmt.Errorf("a cluster already runs in %s: use it, or stop it with \"kill %s\"\n%s",
			c.dir, inUse.PID, secondClusterHint)
	}
	if err != nil {
		return nil, err
	}
	for i := range c.sites {
		s := &devSite{devConfig: *c, index: i}
		if err := s.prepareMembers(); err != nil {
			return nil, errors.Join(err, lock.Close())
		}
	}
	return lock, nil
}

func (s *devSite) prepareMembers() error {
	// Reject more replicas than members up front. Such a cluster would never become ready, and the bad
	// replica count would be saved in its data directory.
	if s.isNew() && s.replicas > s.nodes {
		return fmt.Errorf("--replicas is %d: use at most %d, the number of members, or raise --nodes", s.replicas, s.nodes)
	}
	for i := range s.nodes {
		if err := removeStaleEndpoints(filepath.Join(s.dir, s.memberPath(i))); err != nil {
			return err
		}
		if err := s.checkPorts(i); err != nil {
			return fmt.Errorf("member %s did not start: %w\n%s", s.memberPath(i), err, secondClusterHint)
		}
	}
	return nil
}

// isNew reports whether the site's first member has yet to create the cluster.
func (s *devSite) isNew() bool {
	_, err := os.Stat(filepath.Join(s.dir, s.memberPath(0), datadir.StateFile))
	return errors.Is(err, fs.ErrNotExist)
}

// removeStaleEndpoints removes the endpoints file that a killed member has left, because
// memberProcess.address takes that file as the sign that the member serves. It returns an error if
// the member still runs.
func removeStaleEndpoints(dir string) error {
	lock, err := datadir.Lock(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer lock.Close()
	return member.RemoveEndpoints(dir)
}
