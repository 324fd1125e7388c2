package tree

import (
	"encoding/binary"
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/vnode/internal/keylog"
	"github.com/ringd/ringd/vnode/internal/records"
)

// The leaf hashes are kept in memory, and recomputing them takes a scan. So they are saved
// at a clean stop. Sparse trees also save them periodically, together with the position in the key
// log. That is a checkpoint. After a crash, the vnode replays the log from the checkpoint, and uses
// the result only if it matches the stored roots.

// SaveHashes stores the leaf hashes, so that the next start need not compute them.
//
// Sparse trees also store the checkpoint, which is the number of the key log's next entry:
//
//	+--------------+-----------------+----------+
//	| version (1B) | checkpoint (8B) | CRC (4B) |
//	+--------------+-----------------+----------+
func (t *Trees) SaveHashes() {
	if t.hashes == nil {
		return
	}
	t.areHashesSaved = true
	t.batch.Set(t.key(hashesRecord), t.hashes.encode(t.view.ClassesStored()))
	if t.sparse != nil {
		t.hasCheckpoint = true
		t.checkpoint = t.log.Range().To
		t.batch.Set(t.key(checkpointRecord), records.Seal(records.EncodeNumber(t.checkpoint)))
	}
}

// needsCheckpoints reports whether the vnode has so many keys that a scan costs more than a checkpoint.
func (t *Trees) needsCheckpoints() bool { return t.Keys() >= int64(t.leaves()/leavesPerChange) }

// checkpointIfDue saves the leaf hashes once the number of changes since the last save reaches the
// number of leaves. Amortized, that writes 8 bytes per tree for each change.
func (t *Trees) checkpointIfDue() {
	log := t.log.Range()
	if t.hasCheckpoint && t.checkpoint < log.From {
		t.outdateSavedHashes() // the log no longer has the changes since, so the checkpoint only takes space
	}
	isRecent := t.hasCheckpoint && log.To-t.checkpoint < uint64(t.leaves())
	switch {
	case isRecent || !t.needsCheckpoints():
	case t.hashes == nil:
		t.outdateSavedHashes() // the old checkpoint would keep the log from being trimmed
	default:
		t.SaveHashes()
	}
}

// outdateSavedHashes deletes the saved leaf hashes. Call it when a tree changes without an entry in
// the key log, because replaying the log could then no longer bring them up to date.
func (t *Trees) outdateSavedHashes() {
	if t.areHashesSaved {
		t.batch.Delete(t.key(hashesRecord))
	}
	if t.hasCheckpoint {
		t.batch.Delete(t.key(checkpointRecord))
	}
	t.areHashesSaved = false
	t.hasCheckpoint = false
	t.checkpoint = 0
}

// LoadHashes loads the key log and the leaf hashes that SaveHashes has stored. It ignores a record that can't be used.
func (t *Trees) LoadHashes() error {
	if err := t.log.Load(); err != nil {
		return err
	}
	if err := t.loadCheckpoint(); err != nil {
		return err
	}
	encoded, found, err := t.batch.Lookup(t.key(hashesRecord))
	if err != nil || !found {
		return err
	}
	t.areHashesSaved = true
	t.hashes = decodeHashes(encoded, t.leaves())
	return nil
}

func (t *Trees) loadCheckpoint() error {
	record, _, err := t.batch.Lookup(t.key(checkpointRecord))
	if body, corruption := records.Unseal(record); corruption == nil && len(body) == 8 {
		t.hasCheckpoint = true
		t.checkpoint = binary.BigEndian.Uint64(body)
	}
	return err
}

// recoverHashes brings the leaf hashes loaded from disk up to date by replaying the key log. If they
// then don't match the root hashes, it discards them, and a later scan recomputes them.
func (t *Trees) recoverHashes() error {
	saved := t.hashes
	t.hashes = nil
	if t.sparse.roots.isDoubted {
		return nil
	}
	if saved == nil {
		saved = t.newHashes() // the log may reach back to when the vnode was empty
	}
	want := t.sparse.roots.hashes()
	if !slices.Equal(saved.roots(), want) {
		if err := t.replayLog(saved); err != nil {
			return err
		}
	}
	if slices.Equal(saved.roots(), want) {
		t.hashes = saved
	} else {
		t.outdateSavedHashes()
	}
	return nil
}

// replaySlack is how many entries a start replays beyond the usual distance between checkpoints. A
// vnode with few keys makes no checkpoints, and scans faster than it could replay a log that a
// backup has retained.
const replaySlack = 1 << 14

// replayLog applies the changes since the checkpoint to tr, if the log has them.
func (t *Trees) replayLog(tr *leafHashes) error {
	log := t.log.Range()
	if t.checkpoint < log.From || log.To > t.checkpoint+uint64(t.leaves())+replaySlack {
		return nil
	}
	return t.log.Read(replica.LogRange{From: t.checkpoint, To: log.To}, func(number uint64, e keylog.Entry) {
		leaf, hash := t.leafOf(e.Key)
		tr.ofClass(e.Class)[leaf] ^= e.Delta ^ entryHash(hash, number)
	})
}
