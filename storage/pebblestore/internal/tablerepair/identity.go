package tablerepair

import (
	"cmp"
	"fmt"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"

	"github.com/ringd/ringd/storage"
)

// ErrOtherTable says that a file has blocks with right checksums that belong to another table.
var ErrOtherTable = fmt.Errorf("%w: the file has the contents of another table", pebble.ErrCorruption)

// Identity is what Pebble's manifest says about the keys in a table's file. The file does not
// contain its own number, so only its keys can show that it was replaced by another table.
type Identity struct {
	// Keys contains all keys. It is nil if they are unknown, as for the file of a virtual table.
	Keys *storage.Range
	// Oldest and Newest are the bounds of the sequence numbers.
	Oldest, Newest pebble.SeqNum
}

// allows reports whether the table may have the given key.
func (id Identity) allows(key sstable.InternalKey) bool {
	if id.Keys != nil && !id.Keys.Contains(key.UserKey) {
		return false
	}
	n := key.SeqNum()
	mayBeIngested := n == 0 && id.Oldest == id.Newest // only the manifest has such a table's sequence number
	return mayBeIngested || id.Oldest <= n && n <= id.Newest
}

// Check reads the first key of r, and returns ErrOtherTable if the table can't have that key.
func (id Identity) Check(r *sstable.Reader) error {
	it, err := r.NewIter(sstable.NoTransforms, nil, nil, sstable.DebugHandlesBlobContext)
	if err != nil {
		return err
	}
	if first := it.First(); first != nil && !id.allows(first.K) {
		err = ErrOtherTable
	}
	return cmp.Or(err, it.Error(), it.Close())
}
