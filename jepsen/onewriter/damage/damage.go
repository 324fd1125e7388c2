// Package damage flips bits in the store of a member that is stopped. With Seen and Objects, the
// store's own checksums stay right, as after a fault in memory.
package damage

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"path/filepath"

	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/storage/pebblestore"
)

// Seen corrupts the stored seen vector of each partition, and returns their number.
func Seen(dataDir string, partitions int, rng *rand.Rand) (int, error) {
	return flip(dataDir, rng, func(key []byte) bool {
		for p := range uint32(partitions) {
			if bytes.Equal(key, storage.AppendPartitionMetaKey(nil, p, "seen")) {
				return true
			}
		}
		return false
	})
}

// Objects corrupts about one in five objects. It returns how many.
func Objects(dataDir string, rng *rand.Rand) (int, error) {
	return flip(dataDir, rng, func(key []byte) bool { return storage.IsDataKey(key) && rng.IntN(5) == 0 })
}

func flip(dataDir string, rng *rand.Rand, chosen func(key []byte) bool) (n int, err error) {
	o := pebblestore.DefaultOptions()
	store, err := pebblestore.Open(filepath.Join(dataDir, "store"), o)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, store.Close()) }()
	var batch storage.Batch
	err = store.Scan([]byte{0}, []byte{0xff}, func(key, value []byte) bool {
		if len(value) > 0 && chosen(key) {
			value = bytes.Clone(value)
			value[rng.IntN(len(value))] ^= 1 << rng.IntN(8)
			batch.Set(bytes.Clone(key), value)
			n++
		}
		return true
	})
	if err != nil || n == 0 {
		return 0, err
	}
	commit, err := store.Apply(&batch)
	if err != nil {
		return 0, err
	}
	return n, commit.Wait()
}
