package vnode

import (
	"bytes"
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/replica/register"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/records"
)

// checkNotDeleted returns an error if a request is about keys of a deleted or closed bucket type.
//
// A transfer with such keys is refused as a whole, until the sender has removed them. Just skipping
// the keys would be unsafe: they may belong to a new type of the same name, which this vnode does
// not know yet. After the transfer, the vnode's version vector would cover writes that the vnode
// never stored.
func (x *Executor) checkNotDeleted(env *replica.Envelope) error {
	if len(x.config.DeletedTypes) == 0 && len(x.config.ClosedTypes) == 0 {
		return nil
	}
	transfer, _ := env.Message.(replica.Transfer)
	for _, item := range transfer.Items {
		if err := x.checkOpen(item.Key.Type, env.Epoch); err != nil {
			return err
		}
	}
	switch env.Message.(type) {
	case replica.List, replica.Parts: // the check for keys needs these
		return x.checkExists(typeOf(env.Message), env.Epoch)
	}
	return x.checkOpen(typeOf(env.Message), env.Epoch)
}

// checkOpen is like checkExists, but also returns an error if the bucket type is closed.
func (x *Executor) checkOpen(name string, sent ring.Epoch) error {
	if _, isClosed := x.config.ClosedTypes[name]; isClosed {
		return replica.Errorf(replica.KindUnavailable,
			"bucket type %q is being deleted: if the deletion was interrupted, the type reopens within a minute", name)
	}
	return x.checkExists(name, sent)
}

// checkExists returns an error if the named bucket type was deleted. If the name is in use again,
// the sender's ring epoch (sent) decides whether the sender means the old type or the new one.
func (x *Executor) checkExists(name string, sent ring.Epoch) error {
	deleted, wasDeleted := x.config.DeletedTypes[name]
	if !wasDeleted {
		return nil
	}
	switch _, isReused := x.view.BucketTypes[name]; {
	case !isReused && sent.Generation > 1:
		return replica.Errorf(replica.KindUnavailable,
			"bucket type %q was deleted: if it was re-created, and a cluster recovery has undone that, create it again", name)
	case !isReused || sent.Compare(deleted.ReusedIn) < 0:
		return replica.Errorf(replica.KindUnavailable, "bucket type %q was deleted", name)
	}
	return nil
}

// typeOf returns the bucket type that a write or a client's read is about. It returns "" for other messages.
func typeOf(m replica.Message) string {
	switch m := m.(type) {
	case replica.Read:
		return m.Key.Type
	case replica.Store:
		return m.Key.Type
	case replica.Coordinate:
		return m.Write.Key.Type
	case replica.Propose:
		return m.Write.Key.Type
	case replica.Prepare:
		return m.Key.Type
	case replica.Accept:
		return m.Key.Type
	case replica.Restore:
		return m.Key.Type
	case replica.List:
		return m.Type
	case replica.Parts:
		return m.Key.Type
	case replica.Range:
		return m.Type
	case replica.MemberScan:
		return m.Range.Type
	case replica.Changes:
		return m.Type
	case replica.DropBucket:
		return m.From.Type
	case replica.Import:
		return m.Cell.Type
	case replica.Revert:
		return m.Cell.Type
	}
	return ""
}

// clearedRecord is the prefix of one record per deleted bucket type. Deletions of types are
// numbered, and the record holds the number of the last one that the vnode has completed for this
// type.
//
//	+--------------+-------------+----------+
//	| version (1B) | number (8B) | CRC (4B) |
//	+--------------+-------------+----------+
const clearedRecord = "cleared."

// clearType removes a page of a deleted bucket type's objects or, once these are gone, of its
// hints. It removes them one by one, because the Merkle trees and the totals of hints have to be
// updated for each.
func (p *partition) clearType(m replica.ClearType) error {
	if _, isReused := p.view.BucketTypes[m.Name]; isReused || p.x.config.DeletedTypes[m.Name].Number != m.Number {
		return replica.Errorf(replica.KindAborted,
			"can't clear bucket type %q: this member knows of no such deletion in progress", m.Name)
	}
	// A marker record keeps the vnode from repeating a finished deletion, which could remove the keys
	// of a new type with the same name. The deletion may be requested again if the cluster state is
	// rolled back, by a recovery or a failed save.
	mark := records.PartitionKey(p.id, clearedRecord+m.Name)
	number := records.EncodeNumber(m.Number)
	cleared, _, err := p.batch.Lookup(mark)
	if err != nil {
		return err
	}
	// Skip a deletion that is recorded as finished. Ignore a corrupt record: its number could be so
	// high that all later deletions are skipped. The records of earlier releases have no checksum,
	// and are recognised by their length.
	if _, err := records.Unseal(cleared); (err == nil || len(cleared) == len(number)) &&
		bytes.Compare(cleared, number) >= 0 {
		p.answerAfterAll(replica.WorkAnswer{Done: true, VersionFloor: p.floorAboveDeleted(m.Name)})
		return nil
	}
	// Continue where the last page ended, so that the scan need not skip the records that earlier pages have deleted.
	from := p.clearedUpTo
	last, size, err := p.clearObjects(m.Name, from)
	if last == nil && err == nil {
		last, err = p.hints.ClearType(m.Name, from)
	}
	if err != nil {
		return err
	}
	p.clearedUpTo = last
	isDone := from == nil && last == nil
	if isDone {
		p.forgetType(m.Name)
		p.batch.Set(mark, records.Seal(number))
	}
	p.answerAfterAll(replica.WorkAnswer{Done: isDone, Bytes: size, VersionFloor: p.floorAboveDeleted(m.Name)})
	return nil
}

// floorAboveDeleted returns a version higher than that of any strict (linearizable) key of the
// named, deleted bucket type; see replica.WorkAnswer.VersionFloor. The keys are gone, so it uses
// the Paxos ballot that the vnode has promised for all keys with the type's n. That promise covers
// every strict key with that n that the vnode has ever removed.
func (p *partition) floorAboveDeleted(name string) uint64 {
	closed := causal.BallotsOf(p.history.Seen(), p.x.config.DeletedTypes[name].Class).Promised
	return uint64(register.FloorAbove(closed, p.view.Ring.Epoch().Generation))
}

// clearObjects removes one page of the named bucket type's objects, starting at the given storage
// key. It returns the last storage key removed, or nil if there was no object, and the size of the
// removed records.
func (p *partition) clearObjects(name string, from []byte) (last []byte, size int, _ error) {
	lower, upper := storage.TypeRange(uint32(p.id), []byte(name))
	page, _, err := p.batch.Collect(records.Clamp(from, lower, upper), upper, p.batch.Limit(records.ShortPage), false)
	if err == nil && (len(page) > 0 || from == nil) {
		err = p.recordDeletedWrites(name, page)
	}
	if err != nil || len(page) == 0 {
		return nil, 0, err
	}
	for _, f := range page {
		p.objects.prefetchSave(f.Key, f.Object)
		if f.Err != nil {
			p.objects.prefetchCorrupt(f.Key)
		}
	}
	err = p.batch.Reads.EndReads()
	for i := 0; i < len(page) && err == nil; i++ {
		f := &page[i]
		size += len(f.Encoded)
		if ballot := f.Object.Ballots().Accepted; ballot != 0 {
			p.strict.closeTermsUpTo(register.TermEnd(ballot), p.x.config.DeletedTypes[name].Class)
		}
		f.DiskKey = records.DataKey(p.id, f.Key)
		if last = f.DiskKey; f.Err == nil {
			err = p.objects.save(f.StoredObject, causal.Object{}, nil)
		} else {
			err = p.objects.removeCorrupt(f.Key)
		}
	}
	return last, size, err
}

// addImported records that the vnode has merged certain writes of other sites. Each entry describes
// such writes for one bucket type. Entries for deleted bucket types are ignored.
func (p *partition) addImported(entries ...replica.Imported) {
	isDeleted := func(in replica.Imported) bool { return p.x.checkExists(in.Type, p.x.current.Envelope.Epoch) != nil }
	p.history.AddImported(slices.DeleteFunc(slices.Clone(entries), isDeleted))
}
