package vnode

import (
	"maps"
	"slices"

	"github.com/ringd/ringd/causal"
	"github.com/ringd/ringd/register"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// This file tells backups which keys are part of transactions over several keys.
// internal/backup/cut/DESIGN.md has the protocol.

const (
	// watchesMax bounds the number of backups for which an executor tracks transactions. At the limit,
	// a new backup evicts the oldest, which has probably died.
	watchesMax = 4
	// watchBytesMax bounds the memory for the keys that one transactionWatch tracks. Beyond it, the
	// watch discards its keys, and the backup's requests fail.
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
	// keys holds the keys to report to the backup. A key maps to true while it is still part of a transaction.
	keys map[replica.Key]bool
}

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
	spans := register.SpansKeys(k, o)
	if _, isKnown := v.keys[k]; !isKnown {
		if !spans {
			return
		}
		w.bytes += watchedBytesOf(k)
	}
	v.keys[k] = spans
	if w.isFull() {
		clear(w.vnodes)
	}
}

func (p *partition) updateWatches(k replica.Key, o causal.Object) {
	for _, w := range p.x.watches {
		w.update(p.id, k, o)
	}
}

func (x *Executor) findWatch(id uint64) *transactionWatch {
	if i := slices.IndexFunc(x.watches, func(w *transactionWatch) bool { return w.id == id }); i >= 0 {
		return x.watches[i]
	}
	return nil
}

func (p *partition) watchTransactions(m replica.WatchTransactions) (answer replica.WatchTransactionsAnswer, err error) {
	if m.Ends {
		p.x.watches = slices.DeleteFunc(p.x.watches, func(w *transactionWatch) bool { return w.id == m.ID })
		return answer, nil
	}
	if m.Round == 0 {
		return answer, p.beginWatch(m.ID)
	}
	answer.Keys, err = p.takeWatched(m)
	return answer, err
}

// beginWatch starts tracking this vnode's transactions for the backup with the given id, beginning
// with the keys that are already part of one.
func (p *partition) beginWatch(id uint64) error {
	var unsettled []replica.Key
	err := p.scanUnsettled(replica.Key{}, func(k replica.Key) bool {
		unsettled = append(unsettled, k)
		return true
	})
	if err != nil {
		return err
	}
	if err := p.batch.AwaitRecords(unsettled); err != nil {
		return err
	}
	w := p.x.findWatch(id)
	if w == nil {
		if len(p.x.watches) == watchesMax {
			p.x.watches = slices.Delete(p.x.watches, 0, 1)
		}
		w = &transactionWatch{id: id, vnodes: make(map[ring.PartitionID]*vnodeTransactionWatch)}
		p.x.watches = append(p.x.watches, w)
	}
	v := &vnodeTransactionWatch{incarnation: p.ownership.incarnation, keys: make(map[replica.Key]bool)}
	w.vnodes[p.id] = v
	for _, k := range unsettled {
		s, err := p.load(k)
		if err != nil {
			return err
		}
		w.update(p.id, k, s.Object)
	}
	v.nextRound = 1
	return nil
}

// takeWatched returns the keys that have been part of a multi-key transaction since the backup last
// asked. It then forgets those whose transaction has ended.
func (p *partition) takeWatched(m replica.WatchTransactions) ([]replica.Key, error) {
	w := p.x.findWatch(m.ID)
	if w == nil {
		return nil, errNoWatch
	}
	if w.isFull() {
		return nil, errWatchFull
	}
	v := w.vnodes[p.id]
	if v == nil || v.incarnation != p.ownership.incarnation || v.nextRound != m.Round {
		return nil, errNoWatch
	}
	v.nextRound++
	keys := slices.SortedFunc(maps.Keys(v.keys), replica.Key.Compare)
	for _, k := range keys {
		if !v.keys[k] {
			delete(v.keys, k)
			w.bytes -= watchedBytesOf(k)
		}
	}
	return keys, nil
}
