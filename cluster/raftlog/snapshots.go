package raftlog

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/internal/base/event"
)

// Raft keeps the snapshots in snapshotsDir, in the directory of the log. Each is a directory with two
// files. Raft has a checksum only of the content, so snapshotStore adds one to the metadata.
const (
	snapshotsDir     = "snapshots"
	snapshotMetaFile = "meta.json"
)

// snapshotStore holds the snapshots of one raft log.
type snapshotStore struct {
	*raft.FileSnapshotStore
	dir string
}

// List implements raft.SnapshotStore. It returns the snapshots that can be read, the newest first.
// Raft sends the first one to followers, and would not try another if it were corrupt.
func (s snapshotStore) List() ([]*raft.SnapshotMeta, error) {
	all, err := s.finished()
	var intact []*raft.SnapshotMeta
	for _, f := range all {
		if meta, err := s.verify(f); err == nil {
			intact = append(intact, meta)
		}
	}
	slices.SortFunc(intact, func(a, b *raft.SnapshotMeta) int {
		return cmp.Or(cmp.Compare(b.Term, a.Term), cmp.Compare(b.Index, a.Index), cmp.Compare(b.ID, a.ID))
	})
	return intact, err
}

// verify returns the metadata of a snapshot, or an error if one of its files is corrupt or can't be read.
func (s snapshotStore) verify(f snapshotFile) (*raft.SnapshotMeta, error) {
	if _, err := datadir.ReadVerified(filepath.Join(f.path, snapshotMetaFile)); err != nil {
		return nil, err
	}
	id := filepath.Base(f.path)
	meta, content, err := s.Open(id)
	if err != nil {
		return nil, err
	}
	defer content.Close()
	size, err := io.Copy(io.Discard, content)
	if err != nil {
		return nil, err
	}
	fitsName := meta.ID == id && meta.Term == f.term && meta.Index == f.index
	if !fitsName || meta.Size != size || meta.Version != raft.SnapshotVersionMax {
		return nil, fmt.Errorf("%s does not describe this snapshot", snapshotMetaFile)
	}
	return meta, checkServers(meta.Configuration)
}

// addChecksums gives a checksum to the snapshots that an earlier release has written, and reports
// the corrupt ones.
func (s snapshotStore) addChecksums(log *slog.Logger) error {
	all, err := s.finished()
	for _, f := range all {
		if _, damage := s.verify(f); damage != nil {
			event.FileDamaged.Report(log, "error", fmt.Errorf("snapshot %s: %w", f.path, damage))
			continue
		}
		err = errors.Join(err, datadir.AddChecksum(filepath.Join(f.path, snapshotMetaFile), datadir.WithChecksumLine))
	}
	return err
}

// Create implements raft.SnapshotStore.
func (s snapshotStore) Create(
	version raft.SnapshotVersion, index, term uint64, c raft.Configuration, configIndex uint64, trans raft.Transport,
) (raft.SnapshotSink, error) {
	sink, err := s.FileSnapshotStore.Create(version, index, term, c, configIndex, trans)
	if err != nil {
		return nil, err
	}
	return snapshotSink{sink, s}, nil
}

// snapshotSink is a snapshot that is being written.
type snapshotSink struct {
	raft.SnapshotSink
	store snapshotStore
}

// Close implements raft.SnapshotSink. It first removes the corrupt snapshots, which the new one
// supersedes. Raft would choose by their metadata what to delete, and could hit intact ones.
func (s snapshotSink) Close() error {
	all, err := s.store.finished()
	for _, f := range all {
		if _, damage := s.store.verify(f); damage != nil {
			err = errors.Join(err, os.RemoveAll(f.path))
		}
	}
	if err != nil {
		return errors.Join(err, s.Cancel())
	}
	if err := s.SnapshotSink.Close(); err != nil {
		return err
	}
	return datadir.AddChecksum(filepath.Join(s.store.dir, s.ID(), snapshotMetaFile), datadir.WithChecksumLine)
}

// snapshotFile is a snapshot that was written completely. It may have become corrupt since.
type snapshotFile struct {
	path string
	// term and index are those of the last log entry that the snapshot covers.
	term, index uint64
}

// finished returns all snapshots that were written completely, corrupt ones too. It reads their terms and
// indexes from their names.
func (s snapshotStore) finished() ([]snapshotFile, error) {
	entries, err := os.ReadDir(s.dir)
	var out []snapshotFile
	for _, entry := range entries {
		f := snapshotFile{path: filepath.Join(s.dir, entry.Name())}
		var at uint64
		_, err := fmt.Sscanf(entry.Name(), "%d-%d-%d", &f.term, &f.index, &at)
		if err == nil && entry.IsDir() && !strings.HasSuffix(entry.Name(), ".tmp") {
			out = append(out, f)
		}
	}
	return out, err
}
