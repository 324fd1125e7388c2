package keyset

import (
	"fmt"

	"github.com/ringd/ringd/internal/feature/redis/command"
)

const (
	// heldBytesMax is roughly how many bytes a Round may add to a keyset in memory before the data must
	// be written out to separate pages.
	heldBytesMax = 4 << 20
	// stagedBytesMax limits the total size of the uncommitted transaction writes in a keyset. They are
	// stored inline in the keyset's ringd key, even if its other data is in pages.
	stagedBytesMax = 8 << 20
)

// errKeysetTooLarge is the refusal of a write that would exceed its keyset's size limit.
var errKeysetTooLarge = command.OwnRefusal(fmt.Sprintf(
	"ERR the write would make the keys with the same {tag} larger than %d GiB in total", command.CollectionBytesMax>>30))

// namesFit reports whether the given names can be added to the keyset's lists of locked keys without
// exceeding the size limit. A lease renewal adds no names, so it always fits.
func (r *Round) namesFit(names []string) bool {
	bytes := sizeOfTexts(names)
	for _, in := range r.keyset.Ledger.Intents {
		bytes += sizeOfTexts(in.Claim.names)
	}
	return len(names) == 0 || bytes <= r.draft.BytesMax
}

// hasRoomFor reports whether g can grow by the given number of bytes and stay within its limit.
func (g *Keyset) hasRoomFor(bytes int) bool {
	return g.shelf.Bytes()+bytes <= command.CollectionBytesMax
}

// checkSizeLimits returns an error unless the keyset stays within its limits after the writes, or at
// least does not grow.
func (r *Round) checkSizeLimits(writes []Entry) error {
	if r.draft.exceedsStaging(SizeOf(writes)) {
		const text = "the transaction writes more than %d MiB of names and small values with the same {tag}: send it in parts"
		return fmt.Errorf(text, max(stagedBytesMax, r.draft.BytesMax)>>20)
	}
	if growth := r.keyset.growthBy(writes); growth > 0 && !r.keyset.hasRoomFor(growth) {
		return errKeysetTooLarge
	}
	return nil
}

func (w *Environment) exceedsStaging(bytes int) bool {
	return bytes > max(stagedBytesMax, w.BytesMax)
}

// stagingBlocker checks whether the writes of s fit beside those that other transactions have
// staged in the keyset. It returns nil if they do, and otherwise the lock of a transaction to wait
// for.
func (r *Round) stagingBlocker(s *Step) *intent {
	staged := SizeOf(s.Entries)
	for i, in := range r.keyset.Ledger.Intents {
		if in.ID == s.Transaction.ID {
			continue
		}
		staged += SizeOf(in.Claim.Writes)
		if r.draft.exceedsStaging(staged) {
			return &r.keyset.Ledger.Intents[i]
		}
	}
	return nil
}

// isFull reports whether further steps have to wait until Settle has moved data into pages.
func (r *Round) isFull() bool {
	return r.keyset.isEdited && r.keyset.bytes > heldBytesMax
}

func (g *Keyset) growthBy(writes []Entry) (bytes int) {
	for e := range g.loadingEntries(writes) {
		bytes += e.size() - g.Entry(e.Name).size()
	}
	return bytes
}
