package raftlog

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"runtime/debug"
	"sync"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"

	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/cluster/raftlog/internal/boltfile"
)

// logFileName is the bbolt file with the entries, the term and the vote, in the directory of a raft log.
const logFileName = "log.db"

// logFile is the bbolt file of a raft log. It implements raft.LogStore and raft.StableStore. It
// gives each entry a checksum, and returns an error where bbolt would crash the process.
type logFile struct {
	path string
	bolt *raftboltdb.BoltStore
	// written, if set, is called after each write. crashed, if set, is called when bbolt has panicked,
	// or when a failed write has taken effect.
	written func(datadir.LogSummary)
	crashed func(error)

	// writing is held during a write, and guards transaction, the number of bbolt's last transaction.
	writing     sync.Mutex
	transaction uint64
	// unsynced is the error of a failed write that has taken effect, or nil. It is guarded by writing, too.
	unsynced error
}

// openLogFile opens an existing file. If its structure is corrupt, the error wraps datadir.ErrCorrupt.
func openLogFile(path string, isReadOnly bool) (*logFile, error) {
	content, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	f := &logFile{path: path}
	f.transaction, err = boltfile.Check(content)
	if err != nil {
		return nil, fmt.Errorf("%s: %w: %w", path, datadir.ErrCorrupt, err)
	}
	options := *bbolt.DefaultOptions
	options.ReadOnly = isReadOnly
	if !isReadOnly {
		f.transaction++ // raftboltdb.New commits one
	}
	f.bolt, err = guarded(f, func() (*raftboltdb.BoltStore, error) {
		return raftboltdb.New(raftboltdb.Options{Path: path, BoltOptions: &options})
	})
	return f, err
}

// createLogFile creates a file that has no entries, and the given values in its stable store. If
// the power fails while bbolt writes a new file's first pages, the file can never be opened. So it
// is created under a temporary name, and renamed once it is synced.
func createLogFile(path string, values map[string]uint64) error {
	unfinished := path + ".new"
	if err := os.Remove(unfinished); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	store, err := raftboltdb.NewBoltStore(unfinished)
	if err != nil {
		return err
	}
	for key, value := range values {
		err = errors.Join(err, store.SetUint64([]byte(key), value))
	}
	if err := errors.Join(err, store.Close()); err != nil {
		return err
	}
	return os.Rename(unfinished, path)
}

// guarded calls bbolt, and turns a panic into an error. Bbolt maps its file into memory, so a read
// error or a truncation arrives as SIGBUS.
func guarded[T any](f *logFile, call func() (T, error)) (_ T, err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%s is corrupt or can't be read: %v", f.path, p)
			if f.crashed != nil {
				f.crashed(err)
			}
		}
	}()
	return call()
}

// write runs a function that commits one transaction.
func (f *logFile) write(commit func() error) error {
	f.writing.Lock()
	defer f.writing.Unlock()
	if f.unsynced != nil {
		return f.unsynced
	}
	if _, err := guarded(f, func() (any, error) { return nil, f.commitLocked(commit) }); err != nil {
		return err
	}
	f.transaction++
	if s, err := f.summary(); err == nil && f.written != nil {
		f.written(s)
	}
	return nil
}

// commitLocked runs commit, and gives the file up if a failed transaction has taken effect. That
// happens when only the sync of bbolt's meta page fails. Raft would not know of the new entries, and
// might overwrite only the first of them. After a restart, the log would then end with an older term
// than it had acknowledged, and the member could vote for a candidate that lacks committed entries.
func (f *logFile) commitLocked(commit func() error) error {
	before, err := f.summary()
	if err != nil {
		return err
	}
	failure := commit()
	if failure == nil {
		return nil
	}
	if after, err := f.summary(); err == nil && after == before {
		return failure
	}
	f.unsynced = fmt.Errorf("the disk could not be written: %s could not be synced: %w", f.path, failure)
	if f.crashed != nil {
		f.crashed(f.unsynced)
	}
	return f.unsynced
}

// summary describes the file, without the log's name. No write may run meanwhile.
func (f *logFile) summary() (s datadir.LogSummary, err error) {
	s.Transaction = f.transaction
	s.Term, err = f.GetUint64(keyTerm)
	if err != nil && !errors.Is(err, raftboltdb.ErrKeyNotFound) {
		return s, err
	}
	s.Discards, err = f.GetUint64(keyDiscards)
	if err != nil && !errors.Is(err, raftboltdb.ErrKeyNotFound) {
		return s, err
	}
	for _, key := range [][]byte{keyVoteTerm, keyVoteCandidate, keyAbstains} {
		value, err := f.Get(key)
		if err != nil && !errors.Is(err, raftboltdb.ErrKeyNotFound) {
			return s, err
		}
		s.Vote = crc32.Update(s.Vote, castagnoli, value)
	}
	s.LastIndex, err = f.LastIndex()
	return s, err
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// entryChecksum returns the value of an entry's field Extensions. Releases up to 0.5 leave that
// field empty in their own entries, and store and replicate it unchanged in those of others.
//
// The value is a CRC-32C of these bytes. It is big-endian, like the numbers:
//
//	+------------+-----------+-----------+------+
//	| Index (8B) | Term (8B) | Type (1B) | Data |
//	+------------+-----------+-----------+------+
//
// The Data of a command is JSON (see state.Command.Encode). Package raftboltdb encodes the entry as a whole.
func entryChecksum(e *raft.Log) []byte {
	header := binary.BigEndian.AppendUint64(nil, e.Index)
	header = binary.BigEndian.AppendUint64(header, e.Term)
	header = append(header, byte(e.Type))
	sum := crc32.Update(crc32.Checksum(header, castagnoli), castagnoli, e.Data)
	return binary.BigEndian.AppendUint32(nil, sum)
}

func hasWrongChecksum(e *raft.Log) bool {
	return len(e.Extensions) > 0 && !bytes.Equal(e.Extensions, entryChecksum(e))
}

// GetLog implements raft.LogStore.
func (f *logFile) GetLog(index uint64, into *raft.Log) error {
	*into = raft.Log{} // The decoder would keep the old value of a field whose name is corrupt.
	_, err := guarded(f, func() (any, error) { return nil, f.bolt.GetLog(index, into) })
	if err == nil && (into.Index != index || hasWrongChecksum(into)) {
		return fmt.Errorf("%s: %w: an entry's checksum is wrong", f.path, datadir.ErrCorrupt)
	}
	return err
}

// StoreLogs implements raft.LogStore.
func (f *logFile) StoreLogs(entries []*raft.Log) error {
	copies := make([]*raft.Log, len(entries))
	for i, e := range entries {
		if hasWrongChecksum(e) {
			return fmt.Errorf("the leader has sent entry %d with a wrong checksum", e.Index)
		}
		copies[i] = new(*e)
		copies[i].Extensions = entryChecksum(e)
	}
	return f.write(func() error { return f.bolt.StoreLogs(copies) })
}

// StoreLog implements raft.LogStore.
func (f *logFile) StoreLog(e *raft.Log) error { return f.StoreLogs([]*raft.Log{e}) }

// DeleteRange implements raft.LogStore.
func (f *logFile) DeleteRange(from, to uint64) error {
	return f.write(func() error { return f.bolt.DeleteRange(from, to) })
}

// FirstIndex implements raft.LogStore.
func (f *logFile) FirstIndex() (uint64, error) { return guarded(f, f.bolt.FirstIndex) }

// LastIndex implements raft.LogStore.
func (f *logFile) LastIndex() (uint64, error) { return guarded(f, f.bolt.LastIndex) }

// Get implements raft.StableStore.
func (f *logFile) Get(key []byte) ([]byte, error) {
	return guarded(f, func() ([]byte, error) { return f.bolt.Get(key) })
}

// GetUint64 implements raft.StableStore.
func (f *logFile) GetUint64(key []byte) (uint64, error) {
	return guarded(f, func() (uint64, error) { return f.bolt.GetUint64(key) })
}

// Set implements raft.StableStore.
func (f *logFile) Set(key, value []byte) error {
	return f.write(func() error { return f.bolt.Set(key, value) })
}

// SetUint64 implements raft.StableStore.
func (f *logFile) SetUint64(key []byte, value uint64) error {
	return f.write(func() error { return f.bolt.SetUint64(key, value) })
}

// Close closes the file.
func (f *logFile) Close() error { return f.bolt.Close() }
