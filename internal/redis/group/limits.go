package group

import (
	"fmt"

	"github.com/ringd/ringd/internal/redis/command"
)

const (
	// heldBytesMax is about the most that a round adds to a group before it moves it into pages.
	heldBytesMax = 4 << 20
	// stagedBytesMax bounds the writes that transactions have staged in a group with pages, which are all in its strict key.
	stagedBytesMax = 8 << 20
)

// TooLarge returns the refusal of a write for which its group has no room.
func (w *World) TooLarge() command.OwnRefusal {
	if !w.HasPages {
		return command.TooLarge(w.BytesMax)
	}
	const text = "ERR the keys with the same {tag} would have more than %d GiB, or transactions have more than %d MiB of small keys or %d bytes of names in that tag"
	return command.OwnRefusal(fmt.Sprintf(text, command.CollectionBytesMax>>30, stagedBytesMax>>20, w.BytesMax))
}

// admits reports whether a group may have further bytes, even if all its staged writes are carried out.
func (w *World) admits(g *Group, bytes int) bool {
	if w.HasPages {
		return g.shelf.Bytes()+bytes <= command.CollectionBytesMax
	}
	for _, in := range g.Ledger.Intents {
		bytes += max(g.growthBy(in.Claim.Writes), 0)
	}
	return g.bytes+bytes <= w.BytesMax
}

// hasRoomFor reports whether the group stays within its limits after the writes, or at least does not grow.
func (r *Round) hasRoomFor(writes []Entry) bool {
	if r.draft.exceedsStaging(SizeOf(writes)) {
		return false
	}
	growth := r.group.growthBy(writes)
	return growth <= 0 || r.draft.admits(r.group, growth)
}

func (w *World) exceedsStaging(bytes int) bool {
	return w.HasPages && bytes > max(stagedBytesMax, w.BytesMax)
}

// occupierOfRoomFor returns another intent that has to end before a step can stage its writes, or nil.
func (r *Round) occupierOfRoomFor(s *Step) *intent {
	staged := SizeOf(s.Entries)
	for i, in := range r.group.Ledger.Intents {
		if in.ID == s.Transaction.ID {
			continue
		}
		staged += SizeOf(in.Claim.Writes)
		if r.draft.exceedsStaging(staged) {
			return &r.group.Ledger.Intents[i]
		}
	}
	return nil
}

// isFull reports whether further steps have to wait until the group is settled.
func (r *Round) isFull() bool {
	return r.draft.HasPages && r.group.isEdited && r.group.bytes > heldBytesMax
}

func (g *Group) growthBy(writes []Entry) (bytes int) {
	for e := range g.loadingEntries(writes) {
		bytes += e.size() - g.Entry(e.Name).size()
	}
	return bytes
}
