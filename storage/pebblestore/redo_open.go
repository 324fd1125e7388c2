package pebblestore

import (
	"bytes"
	"errors"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/storage"
)

// completeIngestions completes or forgets the batches that a crash has interrupted (see redo.go).
//
// A lost block can take a redo record away, or uncover one that was deleted long ago. To replay that
// one would overwrite newer values. So after such a loss no record is replayed. Half of a batch may
// then be missing, which is reported like the loss of a write-ahead log.
func (s *Store) completeIngestions(report func(Event)) error {
	l := s.ingest.redo
	var deletions []storage.Op
	var records [][]byte
	err := s.Scan(redoRange.Lower, redoRange.Upper, func(key, record []byte) bool {
		deletions = append(deletions, storage.Op{Kind: storage.OpDelete, Key: bytes.Clone(key)})
		records = append(records, bytes.Clone(record))
		return true
	})
	if err != nil || (len(records) == 0 && !l.isMarked()) {
		return err
	}
	missing, err := l.missingOps(records, s.Damaged())
	if errors.Is(err, errRedoInDoubt) {
		report(Event{event.StoreCorrupt, err.Error()})
		err = s.damage.recordLost([]storage.Range{storage.AllRange()})
	}
	if err != nil {
		return err
	}
	b := s.db.NewBatch()
	defer b.Close()
	if err := addOps(b, append(missing, deletions...)); err != nil {
		return err
	}
	if err := b.Commit(pebble.Sync); err != nil {
		return err
	}
	if !l.isMarked() {
		return nil
	}
	return l.mark.SetRedoMark(false)
}

var errRedoInDoubt = errors.New("an ingestion may be incomplete, because its redo record is lost or can't be trusted")

// missingOps returns the ops of those encoded records whose tables were ingested. It fails with
// errRedoInDoubt if it can't tell, as after the loss of the given ranges.
func (l *redoLog) missingOps(records [][]byte, lost []storage.Range) (missing []storage.Op, _ error) {
	// A record without the mark is an old one, which a loss has uncovered while an earlier release ran.
	isUnmarked := l.mark != nil && !l.mark.HasRedoMark()
	if isUnmarked || redoRange.Overlaps(lost) {
		return nil, errRedoInDoubt
	}
	for _, encoded := range records {
		r, ok := decodeRedoRecord(encoded)
		hasWitness := func(keys storage.Range) bool { return keys.Contains(r.witness.Key) }
		if !ok || slices.ContainsFunc(lost, hasWitness) {
			return nil, errRedoInDoubt
		}
		wasIngested, err := l.isStored(r.witness)
		if err != nil {
			return nil, err
		}
		if wasIngested {
			missing = append(missing, r.rest...)
		}
	}
	return missing, nil
}
