package wake

import (
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// Follower is one reader at a hub. It knows which of the reader's partitions are due, which means that the reader has to
// ask for a page of them.
type Follower struct {
	hub        *Hub
	subject    replica.FeedSubject
	partitions map[ring.PartitionID]*progress
	due        []ring.PartitionID // those with isDue
	wake       func()
}

// progress is the state of one partition of a follower.
type progress struct {
	source   ring.MemberID // zero if the reader has none yet
	isInPass bool
	isDue    bool
}

// Follow adds a follower without partitions. The hub calls wake when a partition becomes due and no other one is. That
// function must not block, nor call the hub.
func (h *Hub) Follow(s replica.FeedSubject, wake func()) *Follower {
	f := &Follower{hub: h, subject: s, partitions: make(map[ring.PartitionID]*progress), wake: wake}
	h.followers, h.bySubject[s] = append(h.followers, f), append(h.bySubject[s], f)
	return f
}

// Leave removes the follower from its hub.
func (f *Follower) Leave() {
	f.due = nil
	for p := range f.partitions {
		f.Remove(p)
	}
	f.hub.followers = slices.DeleteFunc(f.hub.followers, func(other *Follower) bool { return other == f })
	remove(f.hub.bySubject, f.subject, f)
}

// Add adds a partition that the follower does not have. The partition is due.
func (f *Follower) Add(p ring.PartitionID, at replica.Position) {
	h := f.hub
	if h.followed[p] == nil {
		changed, up := h.owners(p)
		h.followed[p] = &followed{changed: changed, up: up}
	}
	h.followed[p].followers++
	f.partitions[p] = &progress{isInPass: at.Pass.IsUnderWay()}
	if owners, _ := h.cluster.Owners(p); slices.Contains(owners, at.Owner) { // a position comes from a client, and may name anybody
		f.setSource(f.partitions[p], at.Owner)
	}
	f.MakeDue(p)
}

// Remove removes a partition, if the follower has it.
func (f *Follower) Remove(p ring.PartitionID) {
	g := f.partitions[p]
	if g == nil {
		return
	}
	f.setSource(g, ring.MemberID{})
	delete(f.partitions, p)
	f.due = slices.DeleteFunc(f.due, func(due ring.PartitionID) bool { return due == p })
	if f.hub.followed[p].followers--; f.hub.followed[p].followers == 0 {
		delete(f.hub.followed, p)
	}
}

// Take returns the partitions that are due, in order. The reader has to ask for their pages afterwards. It then owes a
// call of Read for each page, or one of MakeDue if it has got none.
func (f *Follower) Take() []ring.PartitionID {
	due := f.due
	f.due = nil
	slices.Sort(due)
	for _, p := range due {
		f.partitions[p].isDue = false
	}
	return due
}

// Read takes the position after a page.
func (f *Follower) Read(p ring.PartitionID, next replica.Position) {
	g := f.partitions[p]
	// A pass ends at what the source had when it began. The marks of later changes were used up for its further pages.
	wasInPass := g.isInPass
	g.isInPass = next.Pass.IsUnderWay()
	// The marks of a new source have not counted so far.
	isNewSource := g.source != next.Owner
	if isNewSource {
		f.setSource(g, next.Owner)
	}
	if g.isInPass || wasInPass || isNewSource {
		f.MakeDue(p)
	}
}

// MakeDue makes a partition due, if the follower has it.
func (f *Follower) MakeDue(p ring.PartitionID) {
	g := f.partitions[p]
	if g == nil || g.isDue {
		return
	}
	if g.isDue, f.due = true, append(f.due, p); len(f.due) == 1 {
		f.wake()
	}
}

// marked takes a mark of a member. It counts only for partitions whose source that member is.
func (f *Follower) marked(by ring.MemberID, p ring.PartitionID) {
	if p == replica.AnyPartition {
		for each := range f.partitions {
			f.marked(by, each)
		}
	} else if g := f.partitions[p]; g != nil && g.source == by {
		f.MakeDue(p)
	}
}

func (f *Follower) setSource(g *progress, id ring.MemberID) {
	if !g.source.IsZero() {
		f.hub.release(g.source, f.subject)
	}
	if g.source = id; !id.IsZero() {
		f.hub.use(id, f.subject)
	}
}
