package tree

import (
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/vnode/internal/keylog"
	"github.com/ringd/ringd/vnode/internal/records"
)

// Sparse Merkle trees, which store no entry for most keys, record each change in the vnode's log of
// recently changed keys (package keylog).

const (
	// keysPerChange sizes the log of recently changed keys: it keeps one change for every
	// keysPerChange keys of the vnode. If an owner has missed more changes than that, a scan of the
	// objects finds them faster.
	keysPerChange = 4
	// leavesPerChange sets the minimum length of the log of recently changed keys: the number of leaves
	// divided by this number. At that length, the logs of all partitions hold about 130,000 changes.
	leavesPerChange = 8
)

// logChange records in the log of recently changed keys that the hash of k's leaf was XORed with
// delta. The stored delta is masked with a hash of k and of the log position, so that replaying an
// entry with a corrupt key yields a wrong root hash. Without the mask, such an entry could update
// the wrong leaf unnoticed.
func (t *Trees) logChange(class int, k replica.Key, hash, delta uint64) {
	if t.skipsLog {
		return
	}
	end := t.log.Range().To
	t.log.Append(keylog.Entry{Class: class, Key: k, Delta: delta ^ entryHash(hash, end)}, t.oldestNeeded())
}

// SkipLog leaves the next changes out of the key log, if they are so many that a checkpoint takes
// less space. It is for the tables of a move or a rebuild, whose keys the other owners have already.
// The caller must call ResumeLog in the same step.
func (t *Trees) SkipLog(changes int) {
	t.skipsLog = t.sparse != nil && changes >= int(t.leaves()/leavesPerChange)
}

// ResumeLog ends SkipLog. It saves a checkpoint, because the log can't lead from the last one to the
// present leaf hashes.
func (t *Trees) ResumeLog() {
	if !t.skipsLog {
		return
	}
	t.skipsLog = false
	if t.hashes == nil {
		t.outdateSavedHashes()
		return
	}
	t.SaveHashes()
}

// oldestNeeded returns the number of the oldest log entry that is of use to anti-entropy or after a
// crash. A backup may retain older ones.
func (t *Trees) oldestNeeded() uint64 {
	end := t.log.Range().To
	kept := max(t.Keys()/keysPerChange, int64(t.leaves()/leavesPerChange))
	keepFrom := end - min(end, uint64(kept))
	if t.hasCheckpoint && t.needsCheckpoints() {
		keepFrom = min(keepFrom, t.checkpoint)
	}
	return keepFrom
}

// RetainLog keeps the key log for the next backup, and trims a page of what is no longer needed.
func (t *Trees) RetainLog(m replica.RetainKeyLog) replica.RetainKeyLogAnswer {
	t.log.Retain(m.From, m.BytesMax)
	isDone := t.log.Trim(t.oldestNeeded(), uint64(t.batch.Limit(records.ShortPage)))
	return replica.RetainKeyLogAnswer{Done: isDone}
}

// EraseLog removes the entries from the key log that no backup has retained. It saves a checkpoint in
// their place.
func (t *Trees) EraseLog() {
	if t.log.Range().To == 0 {
		return
	}
	if t.hashes != nil && t.needsCheckpoints() {
		t.SaveHashes()
	} else {
		t.outdateSavedHashes()
	}
	t.log.Erase()
}

// Keys returns the number of keys in the trees. Only sparse trees (see IsSparse) count their keys;
// for others it returns 0.
func (t *Trees) Keys() int64 {
	if t.sparse == nil {
		return 0
	}
	return max(0, t.sparse.roots.total().count)
}

// KeysByClass is like Keys, but returns the number for each replication class (the keys with the
// same n).
func (t *Trees) KeysByClass() (keys []uint64) {
	if t.sparse == nil {
		return nil
	}
	for _, r := range t.sparse.roots.classes {
		keys = append(keys, uint64(max(0, r.count)))
	}
	return keys
}

// Changes returns the number of the next entry in the log of recently changed keys.
func (t *Trees) Changes() uint64 { return t.log.Range().To }

// ChangedKeys returns a page of the log of recently changed keys.
func (t *Trees) ChangedKeys(m replica.ChangedKeys) (answer replica.ChangedKeysAnswer, _ error) {
	all := t.log.Range()
	if t.log.IsRetained() {
		all.From = max(all.From, t.oldestNeeded()) // a scan is faster than a search through older entries
	}
	known := replica.LogRange{From: all.To, To: all.To}
	if m.Known != (replica.LogRange{}) {
		known.From = min(max(m.Known.From, all.From), all.To)
		known.To = min(max(m.Known.To, known.From), all.To)
	}
	page := uint64(t.batch.Limit(records.ShortPage))
	older := replica.LogRange{From: known.From - min(page, known.From-all.From), To: known.From}
	newer := replica.LogRange{From: known.To, To: min(known.To+page, all.To)}
	add := func(_ uint64, e keylog.Entry) {
		// The entry may be from a bucket type that was deleted, and then re-created with another n. So
		// check the type's current replication class too.
		if e.Class == m.Class && t.view.Types[e.Key.Type].Class == m.Class {
			answer.Entries = append(answer.Entries, replica.Entry{Leaf: t.Leaf(e.Key), Key: e.Key})
		}
	}
	for _, r := range [...]replica.LogRange{older, newer} {
		if err := t.log.Read(r, add); err != nil {
			return answer, err
		}
	}
	answer.Known = replica.LogRange{From: older.From, To: newer.To}
	answer.Done = older.From == all.From
	return answer, nil
}

// KeyLogReader reads a page of the key log. It may run outside the executor's goroutine.
type KeyLogReader func(records.ScanFunc) (replica.ReadKeyLogAnswer, error)

// LogReader returns a function that reads the first page of key log entries in r.
func (t *Trees) LogReader(r replica.LogRange) KeyLogReader {
	r.To = min(r.To, r.From+uint64(t.batch.Limit(0)))
	read := t.log.Reader()
	return func(scan records.ScanFunc) (answer replica.ReadKeyLogAnswer, _ error) {
		err := read(scan, r, func(number uint64, e keylog.Entry) {
			if number == r.From+uint64(len(answer.Keys)) {
				answer.Keys = append(answer.Keys, e.Key)
				answer.Sum ^= e.Delta ^ entryHash(keyHash(e.Key), number)
			}
		})
		return answer, err
	}
}

// clearLog empties the key log.
func (t *Trees) clearLog() {
	t.log.Clear()
	t.outdateSavedHashes()
}
