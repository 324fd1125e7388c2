package pebblestore

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"

	"github.com/cockroachdb/pebble/v2"

	"github.com/ringd/ringd/storage"
)

// Pebble can't ingest tables and commit a batch in one step. So Apply takes three:
//
//  1. It stores the rest of the batch as a *redo record*, and syncs the write-ahead log.
//  2. It ingests the tables.
//  3. It applies the rest of the batch, which also deletes the record.
//
// If Open finds a record, a crash came before the third step was durable. Open then applies the
// rest if the tables are there, and otherwise only deletes the record (see redo_open.go).

// redoRange has the keys of the redo records.
var redoRange = storage.Range{
	Lower: storage.AppendMetaKey(nil, "redo/"),
	Upper: storage.AppendMetaKey(nil, "redo0"),
}

// RedoMark is a durable flag outside the store, which says that the store may have a redo record.
// Releases up to 0.6 ignore such a record, and would run on half of a batch. The mark has to keep
// them from opening the store. It also tells Open whether a lost block may have held a record.
type RedoMark interface {
	// HasRedoMark returns the value that SetRedoMark has last saved.
	HasRedoMark() bool
	// SetRedoMark saves the value durably.
	SetRedoMark(isSet bool) error
}

// redoLog writes the redo records, and keeps the RedoMark set while one of them may be on the disk.
type redoLog struct {
	db   *pebble.DB
	mark RedoMark // may be nil

	// mu is held while the mark is saved. Only ingestions wait for it, and they need the mark anyway.
	mu struct {
		sync.Mutex
		// begun counts the records, and open those whose deletion was not applied yet.
		begun, open uint64
		// begunAtCheck is the value of begun at the last call of Store.ClearRedoMark.
		begunAtCheck uint64
	}
}

func newRedoLog(db *pebble.DB, mark RedoMark) *redoLog { return &redoLog{db: db, mark: mark} }

// begin stores a record without a sync, and returns its key.
func (l *redoLog) begin(r redoRecord) (key []byte, _ error) {
	number, err := l.reserve()
	if err != nil {
		return nil, fmt.Errorf("marking the store for an ingestion: %w", err)
	}
	key = binary.BigEndian.AppendUint64(bytes.Clone(redoRange.Lower), number)
	if err := l.db.Set(key, r.encode(), pebble.NoSync); err != nil {
		l.end()
		return nil, fmt.Errorf("storing a redo record: %w", err)
	}
	return key, nil
}

// reserve sets the mark, and returns the number of a new record.
func (l *redoLog) reserve() (uint64, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.mark != nil && !l.mark.HasRedoMark() {
		if err := l.mark.SetRedoMark(true); err != nil {
			return 0, err
		}
	}
	l.mu.begun++
	l.mu.open++
	return l.mu.begun, nil
}

// end notes that the deletion of a record was applied.
func (l *redoLog) end() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.open--
}

// isStored reports whether the key of an op has the op's value.
func (l *redoLog) isStored(set storage.Op) (bool, error) {
	value, closer, err := l.db.Get(set.Key)
	if errors.Is(err, pebble.ErrNotFound) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	defer closer.Close()
	return bytes.Equal(value, set.Value), nil
}

func (l *redoLog) isMarked() bool { return l.mark != nil && l.mark.HasRedoMark() }

// ClearRedoMark clears Options.RedoMark if nothing was ingested since the last call. Call it every
// few seconds. Open and Close clear the mark too.
func (s *Store) ClearRedoMark() error {
	if !s.gate.Enter() {
		return storage.ErrClosed
	}
	defer s.gate.Leave()
	l := s.ingest.redo
	l.mu.Lock()
	defer l.mu.Unlock()
	isIdle := l.mu.open == 0 && l.mu.begun == l.mu.begunAtCheck
	l.mu.begunAtCheck = l.mu.begun
	if !isIdle || !l.isMarked() {
		return nil
	}
	if err := l.db.LogData(nil, pebble.Sync); err != nil { // makes the deletions of the records durable
		return err
	}
	return l.mark.SetRedoMark(false)
}

// closed clears the mark after the database was closed, which has synced the write-ahead log. It
// leaves a mark from before the start, which a read-only or failed Open has not dealt with.
func (l *redoLog) closed() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.mu.begun == 0 || l.mu.open > 0 || !l.isMarked() {
		return nil
	}
	return l.mark.SetRedoMark(false)
}
