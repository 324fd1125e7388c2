package wake

import (
	"slices"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// Follower is a feed reader's registration with a Hub. It tracks which of the reader's partitions
// are due: they may have new changes, and have to be read.
type Follower struct {
	hub        *Hub
	subject    replica.FeedSubject
	partitions map[ring.PartitionID]*partitionState
	due        []ring.PartitionID // the partitions whose isDue is set
	wake       func()
}

// partitionState is the state of one partition of a follower.
type partitionState struct {
	source   ring.MemberID // the owner that the partition is read from; zero if none yet
	isInPass bool
	isDue    bool
}

// Follow registers a reader of s, initially without partitions. The hub calls the function wake
// whenever the set of partitions that need reading becomes non-empty. That function must not block
// or call the hub.
func (h *Hub) Follow(s replica.FeedSubject, wake func()) *Follower {
	f := &Follower{hub: h, subject: s, partitions: make(map[ring.PartitionID]*partitionState), wake: wake}
	h.followers = append(h.followers, f)
	h.bySubject[s] = append(h.bySubject[s], f)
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

// Add starts following partition p from the given position, and marks it as needing a read. The
// follower must not have p yet.
func (f *Follower) Add(p ring.PartitionID, at replica.Position) {
	h := f.hub
	if h.followed[p] == nil {
		changed, up := h.owners(p)
		h.followed[p] = &followedPartition{changed: changed, up: up}
	}
	h.followed[p].followers++
	f.partitions[p] = &partitionState{isInPass: at.Pass.IsUnderWay()}
	if owners, _ := h.cluster.Owners(p); slices.Contains(owners, at.Owner) {
		// The position comes from a client, so at.Owner is trusted only if it really is an owner.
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
	f.hub.followed[p].followers--
	if f.hub.followed[p].followers == 0 {
		delete(f.hub.followed, p)
	}
}

// Take returns the partitions that need to be read, in order, and clears that set. For each
// partition, the caller must then call Read if it got a page, or MakeDue if it did not.
func (f *Follower) Take() []ring.PartitionID {
	due := f.due
	f.due = nil
	slices.Sort(due)
	for _, p := range due {
		f.partitions[p].isDue = false
	}
	return due
}

// Read records that the reader has read a page of partition p, and has reached the given position.
func (f *Follower) Read(p ring.PartitionID, next replica.Position) {
	g := f.partitions[p]
	// A pass (a multi-page read) covers only the changes made before it began. Notifications of later
	// changes were consumed while its pages were read, so the partition must be read once more.
	wasInPass := g.isInPass
	g.isInPass = next.Pass.IsUnderWay()
	// If the page came from a different owner, that owner's change notifications were ignored until
	// now, so the partition must be read once more.
	isNewSource := g.source != next.Owner
	if isNewSource {
		f.setSource(g, next.Owner)
	}
	if g.isInPass || wasInPass || isNewSource {
		f.MakeDue(p)
	}
}

// MakeDue marks partition p as needing a read, if f follows p.
func (f *Follower) MakeDue(p ring.PartitionID) {
	g := f.partitions[p]
	if g == nil || g.isDue {
		return
	}
	g.isDue = true
	f.due = append(f.due, p)
	if len(f.due) == 1 {
		f.wake()
	}
}

// marked handles a notification from the given member that partition p has changed. It ignores
// partitions that the follower reads from another member.
func (f *Follower) marked(by ring.MemberID, p ring.PartitionID) {
	if p == replica.AnyPartition {
		for each := range f.partitions {
			f.marked(by, each)
		}
	} else if g := f.partitions[p]; g != nil && g.source == by {
		f.MakeDue(p)
	}
}

func (f *Follower) setSource(g *partitionState, id ring.MemberID) {
	if !g.source.IsZero() {
		f.hub.release(g.source, f.subject)
	}
	g.source = id
	if !id.IsZero() {
		f.hub.use(id, f.subject)
	}
}
