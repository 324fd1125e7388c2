package vnode

import (
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/vnode/internal/records"
)

// changes answers with keys that have changed since a reader's position. It reads the change log if
// the log reaches back to the position, and the objects otherwise.
func (p *partition) changes(m replica.Changes) error {
	if err := p.view.CheckType(m.Type); err != nil {
		return err
	}
	feed, now := p.view.Types[m.Type].Feed, p.view.TimeReached
	if !feed.IsOn() || feed.ID != m.Feed {
		return replica.Errorf(replica.KindUnavailable,
			"member %v does not know the requested change feed of bucket type %q",
			p.view.Self, m.Type)
	}
	if p.view.Doubt > max(feed.Retention/4, p.x.config.MaxSkew) {
		// Refuse if the clock is too uncertain. Feed positions would expire too early, or so late that
		// readers would miss deletions that have already been forgotten.
		return replica.TimeUnknown("how old a position in the feed is")
	}
	if !m.Now && m.From.HasExpired(now, feed.Retention) {
		return replica.ReasonPositionRefused.Errorf("the position has expired, because the reader has been behind for longer than the feed's retention: read from the start again, or delete the group")
	}
	l, err := p.objects.ownChangeLog(m.Type)
	if err != nil {
		return err
	}
	return p.respond(l.ReadFeed(m, p.ownership.incarnation))
}

// digests answers with the digests of some objects. A member that serves a change feed reads the
// log of one owner, and uses the digests to check that the other owners have the same objects.
func (p *partition) digests(m replica.Digests) error {
	digests := make([]uint64, len(m.Keys))
	for i, k := range m.Keys {
		if have, ok := p.lookup.version(p.batch.DiskKey(k)); ok {
			digests[i] = have.Digest
			continue
		}
		s, err := p.batch.Load(k)
		if err != nil && !records.IsFetching(err) {
			return err
		}
		digests[i] = s.Object.Digest()
	}
	return p.respond(replica.DigestsAnswer{Digests: digests}, p.batch.Reads.Check())
}

// touch wakes the feed readers that wait for changes of k. It may do so before the change is synced
// to disk, because the readers then send new requests, which are answered only after the sync.
func (x *Executor) touch(id ring.PartitionID, k replica.Key) {
	if t := x.view.Types[k.Type]; t.Feed.IsOn() {
		x.touched = append(x.touched, replica.Touched{
			Partition:  id,
			Type:       k.Type,
			Bucket:     k.Bucket,
			Collection: t.CollectionOf(k.Key),
		})
	}
}

// touchRefused wakes a key's feed readers after a write to the key was refused. The refusal may
// mean that the vnode has stopped serving, because its disk failed or its data is moving away. The
// woken readers then notice that, and switch to another owner.
func (x *Executor) touchRefused(env *replica.Envelope) {
	k, ok := keyOf(env.Message)
	if _, isRead := env.Message.(replica.Read); ok && !isRead {
		x.touch(env.Partition, k)
	}
}
