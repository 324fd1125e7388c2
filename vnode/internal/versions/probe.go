package versions

import (
	"bytes"
	"errors"
	"slices"

	"github.com/ringd/ringd/storage"
)

// IsComplete reports whether the table of a partition knows all its keys.
func (ts *Tables) IsComplete(partition uint32) bool {
	t := ts.tables[partition]
	return t != nil && t.isComplete()
}

// Probe asks the engine about keys of a partition that has no complete table. IsAbsent then knows the missing ones, until
// the step ends or Probe is called again. Probe sorts and keeps the keys, of which there is at least one.
//
// One search is enough if the range of the keys is empty. Otherwise Probe looks them up, which Bloom filters make cheap for
// missing keys. It gives up at the first key that has a record or can't be read.
func (ts *Tables) Probe(keys [][]byte) {
	partition := storage.PartitionOf(keys[0])
	ts.missed(partition)
	if t := ts.tables[partition]; t != nil && ts.isEmpty(storage.DataRange(partition)) {
		// Complete the table now. Its scan would otherwise read all that the bundles are about to write.
		t.next = nil
		ts.building = slices.DeleteFunc(ts.building, (*table).isComplete)
		return
	}
	slices.SortFunc(keys, bytes.Compare)
	ts.probed = keys
	if ts.isEmpty(keys[0], storage.Successor(keys[len(keys)-1])) {
		return
	}
	for i, key := range keys {
		if _, err := ts.Reader.Get(key); !errors.Is(err, storage.ErrNotFound) {
			ts.probed = keys[:i]
			return
		}
	}
}

// isEmpty reports whether the engine certainly has nothing in [lower, upper).
func (ts *Tables) isEmpty(lower, upper []byte) bool {
	found := false
	err := ts.Scan(lower, upper, func(_, _ []byte) bool {
		found = true
		return false
	})
	return err == nil && !found
}
