package unsettled

import (
	"maps"
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/register"
	"github.com/ringd/ringd/ring"
)

// This file tells backups which keys are part of transactions over several keys.
// internal/feature/backup/cut/DESIGN.md has the protocol.

const (
	// watchesMax bounds the number of backups for which an executor tracks transactions. At the limit,
	// a new backup evicts the one that has been silent longest, which has probably died.
	watchesMax = 4
	// watchBytesMax bounds the memory for the keys that one transactionWatch tracks. Beyond it, the
	// watch discards its keys, and its vnodes have to begin again. A backup takes the keys every second.
	watchBytesMax = 4 << 20
	// watchedKeyBytes is the memory overhead of a watched key, besides its type, bucket and name.
	watchedKeyBytes = 64
)

var (
	errNoWatch = replica.Errorf(replica.KindPrecondition,
		"the member lost track of the transactions during the backup: it has restarted, lost data or missed a request")
	errWatchFull = replica.Errorf(replica.KindPrecondition,
		"tracking keys for a backup: transactions have used more keys than the member can remember")
)

// Watches has the watches of all vnodes of one executor. The zero value has none.
type Watches struct {
	// list has one entry for each running backup that tracks concurrent transactions, oldest first.
	list []*transactionWatch
}

// transactionWatch tracks, for one backup, which keys of an executor's vnodes take part in multi-key
// transactions.
type transactionWatch struct {
	id     uint64
	bytes  int
	vnodes map[ring.PartitionID]*vnodeTransactionWatch
}

// vnodeTransactionWatch is one vnode's part of a transactionWatch.
type vnodeTransactionWatch struct {
	incarnation uint64
	nextRound   int
	// keys holds the keys to report to the backup.
	keys map[replica.Key]watchedKeyState
}

// watchedKeyState says for how long a watch still has to report a key.
type watchedKeyState uint8

const (
	// keySpans means that the key is part of a transaction.
	keySpans watchedKeyState = iota + 1
	// keySettled means that the transaction has ended since the key was last reported.
	keySettled
	// keyReported means that the key was reported as settled. It stays until the next round, because the answer may
	// get lost.
	keyReported
)

func watchedBytesOf(k replica.Key) int {
	return watchedKeyBytes + len(k.Type) + len(k.Bucket) + len(k.Key)
}

func (w *transactionWatch) isFull() bool { return w.bytes > watchBytesMax }

// update records whether k takes part in a multi-key transaction, now that its object has changed
// to o.
func (w *transactionWatch) update(id ring.PartitionID, k replica.Key, o causal.Object) {
	v := w.vnodes[id]
	if v == nil {
		return
	}
	if register.SpansKeys(k, o) {
		w.set(v, k, keySpans)
	} else if v.keys[k] == keySpans {
		v.keys[k] = keySettled
	}
}

func (w *transactionWatch) set(v *vnodeTransactionWatch, k replica.Key, state watchedKeyState) {
	if _, isKnown := v.keys[k]; !isKnown {
		w.bytes += watchedBytesOf(k)
	}
	v.keys[k] = state
	if w.isFull() {
		clear(w.vnodes)
	}
}

// UpdateWatches tells the watches that the object of k has changed.
func (u *Keys) UpdateWatches(k replica.Key, before, after causal.Object) {
	for _, w := range u.watches.list {
		w.update(u.batch.ID, k, after)
	}
	if len(u.watches.list) > 0 && marksOf(before) != marksOf(after) {
		u.ReportJoint(k) // a joint write may also arrive by anti-entropy, or within a later state
	}
}

func marksOf(o causal.Object) (marks [causal.JointOwners]causal.Ballot) {
	if s := o.State(); s != nil {
		return s.State.Marks
	}
	return marks
}

// ReportJoint has the watches report k, which a joint write has stored.
func (u *Keys) ReportJoint(k replica.Key) {
	for _, w := range u.watches.list {
		if v := w.vnodes[u.batch.ID]; v != nil && v.keys[k] != keySpans {
			w.set(v, k, keySettled)
		}
	}
}

// use returns the watch with the given id, or nil. It moves the watch to the end of the list.
func (ws *Watches) use(id uint64) *transactionWatch {
	i := slices.IndexFunc(ws.list, func(w *transactionWatch) bool { return w.id == id })
	if i < 0 {
		return nil
	}
	w := ws.list[i]
	ws.list = append(slices.Delete(ws.list, i, i+1), w)
	return w
}

// Watch begins, continues or ends the watch of a backup. A watch is valid only while the vnode
// keeps the same incarnation.
func (u *Keys) Watch(
	m replica.WatchTransactions, incarnation uint64,
) (answer replica.WatchTransactionsAnswer, err error) {
	if m.Ends {
		u.watches.list = slices.DeleteFunc(u.watches.list, func(w *transactionWatch) bool { return w.id == m.ID })
		return answer, nil
	}
	if m.Round == 0 {
		return answer, u.beginWatch(m.ID, incarnation)
	}
	answer.Keys, err = u.takeWatched(m, incarnation)
	return answer, err
}

// beginWatch starts tracking this vnode's transactions for the backup with the given id, beginning
// with the keys that are already part of one.
func (u *Keys) beginWatch(id, incarnation uint64) error {
	var unsettled []replica.Key
	err := u.scan(replica.Key{}, func(k replica.Key) bool {
		unsettled = append(unsettled, k)
		return true
	})
	if err != nil {
		return err
	}
	if err := u.batch.AwaitRecords(unsettled); err != nil {
		return err
	}
	w := u.watches.use(id)
	if w == nil {
		if len(u.watches.list) == watchesMax {
			u.watches.list = slices.Delete(u.watches.list, 0, 1)
		}
		w = &transactionWatch{id: id, vnodes: make(map[ring.PartitionID]*vnodeTransactionWatch)}
		u.watches.list = append(u.watches.list, w)
	}
	if w.isFull() {
		w.bytes = 0
	}
	v := w.vnodes[u.batch.ID]
	if v == nil { // otherwise the keys stay, because the request may be a late duplicate
		v = &vnodeTransactionWatch{keys: make(map[replica.Key]watchedKeyState)}
		w.vnodes[u.batch.ID] = v
	}
	v.incarnation = incarnation
	v.nextRound = 0
	for _, k := range unsettled {
		s, err := u.batch.Load(k)
		if err != nil {
			return err
		}
		w.update(u.batch.ID, k, s.Object)
	}
	v.nextRound = 1
	return nil
}

// takeWatched returns the keys that have been part of a multi-key transaction since the round before
// m.Round. The latest round may be repeated.
func (u *Keys) takeWatched(m replica.WatchTransactions, incarnation uint64) ([]replica.Key, error) {
	w := u.watches.use(m.ID)
	if w == nil {
		return nil, errNoWatch
	}
	if w.isFull() {
		return nil, errWatchFull
	}
	v := w.vnodes[u.batch.ID]
	if v == nil || v.incarnation != incarnation {
		return nil, errNoWatch
	}
	isRepeated := m.Round == v.nextRound-1
	if m.Round != v.nextRound && !isRepeated {
		return nil, errNoWatch
	}
	v.nextRound = m.Round + 1
	for k, state := range v.keys {
		switch {
		case state == keyReported && !isRepeated:
			delete(v.keys, k)
			w.bytes -= watchedBytesOf(k)
		case state == keySettled:
			v.keys[k] = keyReported
		}
	}
	return slices.SortedFunc(maps.Keys(v.keys), replica.Key.Compare), nil
}
