package maintenance

import (
	"crypto/rand"
	"testing"

	"github.com/ringd/ringd/storage"
)

func TestDropFreesMetadataOnlyIfItExceedsTheRemainingObjects(t *testing.T) {
	const metaBytes = 100_000
	random := func(size int) []byte {
		b := make([]byte, size)
		must(t, errOf(rand.Read(b)))
		return b
	}
	checkpoint := storage.AppendPartitionMetaKey(nil, 0, "trees")
	for objectBytes, wantFreed := range map[int]bool{metaBytes / 10: true, metaBytes * 10: false} {
		store := openStoreIn(t, t.TempDir())
		var puts, deletion storage.Batch
		puts.Set(dataKey(0, key("kept")), random(objectBytes))
		puts.Set(storage.AppendPartitionMetaKey(nil, 0, "a"), random(8<<10)) // keeps the estimates apart
		puts.Set(checkpoint, random(metaBytes))
		must(t, errOf(store.Apply(&puts)))
		all := storage.AllRange()
		must(t, store.Reclaim(t.Context(), all.Lower, all.Upper))
		deletion.Delete(checkpoint)
		must(t, errOf(store.Apply(&deletion)))

		must(t, reclaimDropped(t.Context(), store, 0, nil))
		left, err := store.EstimateBytes(all.Lower, all.Upper)
		must(t, err)
		if isFreed := left < int64(objectBytes+metaBytes); isFreed != wantFreed {
			t.Errorf("with %d bytes of objects, %d bytes are left", objectBytes, left)
		}
	}
}
