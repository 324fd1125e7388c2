package vault

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"path"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/feature/backup/objects"
)

func TestPartsGrowWithTheDataAsFarAsTheMemoryAllows(t *testing.T) {
	config := newWorld(t).config
	for _, row := range []struct{ data, memory, want int64 }{
		{0, 0, 16 << 20},
		{32 << 30, 8 << 30, 16 << 20},
		{128 << 30, 8 << 30, 64 << 20},
		{128 << 30, 512 << 20, 32 << 20},
		{4 << 40, 64 << 30, 256 << 20},
		{4 << 40, 0, 256 << 20},
	} {
		config.MemoryBytes = row.memory
		config.StoreBytes = 0
		ofStream, err := Open(config)
		check(t, err)
		defer ofStream.Close()
		config.StoreBytes = row.data
		ofOwner, err := Open(config)
		check(t, err)
		defer ofOwner.Close()
		next := ofStream.nextPartBytes(&Manifest{Parts: []partRef{{Size: row.data}}})
		if ofOwner.partBytes != row.want || next != row.want {
			t.Errorf("%+v: an owner's parts have %d bytes, and a stream's %d", row, ofOwner.partBytes, next)
		}
	}
}

func TestTheBufferOfAGrowingPartKeepsToItsShareOfTheMemory(t *testing.T) {
	config := newWorld(t).config
	config.MemoryBytes = partMemoryShare * 48 << 20
	v, err := Open(config)
	check(t, err)
	defer v.Close()
	w := &partWriter{ctx: t.Context(), vault: v}
	for _, stored := range []int64{64 << 30, 1 << 40} {
		w.draft = &Manifest{Parts: []partRef{{Size: stored}}}
		w.plain = nil
		_, err := w.Write([]byte("record"))
		check(t, err)
	}
	if size := w.sealed.Cap(); size < 48<<20 || size > 49<<20 {
		t.Errorf("the buffer for parts of 48 MiB has %d bytes", size)
	}
}

// syntheticOwner reports pieces without storing them, and adds their parts to the listings of a store.
type syntheticOwner struct {
	objects.Store
	PieceWriters
	partBytes, pieceBytes int64
	listed                []objects.Entry
}

func (o *syntheticOwner) Owners(uint32) []string { return []string{"a"} }

func (o *syntheticOwner) Do(_ context.Context, _ string, t *Task) (TaskResult, error) {
	result := TaskResult{Pieces: make(piecesByPartition)}
	for _, r := range t.Pieces {
		section := sectionLocation{BucketType: "default", Partition: r.Partition}
		for left := o.pieceBytes; left > 0; left -= o.partBytes {
			n := len(o.listed)
			sum := sha256.Sum256(binary.AppendUvarint(nil, uint64(n)))
			p := partRef{Name: fmt.Sprintf("%s-AAAAAAAAAA-%06d.age", t.Run, n), Size: o.partBytes, SHA256: hex.EncodeToString(sum[:])}
			o.listed = append(o.listed, objects.Entry{Name: p.Name, Size: p.Size})
			result.Parts = append(result.Parts, p)
			p.Used = p.Size
			section.Extents = append(section.Extents, p)
		}
		result.Pieces[r.Partition] = partitionPiece{PieceInfo: PieceInfo{IsFull: true}, Sections: []sectionLocation{section}}
	}
	return result, nil
}

func (o *syntheticOwner) List(ctx context.Context, folder string) ([]objects.Entry, error) {
	entries, err := o.Store.List(ctx, folder)
	if path.Base(folder) == partsFolder {
		entries = append(entries, o.listed...)
	}
	return entries, err
}

// peakHeapOf returns the largest live heap that the garbage collector has found during do.
func peakHeapOf(do func()) (peak uint64) {
	defer debug.SetGCPercent(debug.SetGCPercent(25))
	runtime.GC()
	done := make(chan struct{})
	var sampling sync.WaitGroup
	defer sampling.Wait()
	defer close(done)
	sampling.Go(func() {
		sample := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
		for {
			metrics.Read(sample)
			peak = max(peak, sample[0].Value.Uint64())
			select {
			case <-done:
				return
			case <-time.After(5 * time.Millisecond):
			}
		}
	})
	do()
	return
}

// The members have 500 GB and 4 GiB each. The manifest and the index fit into an eighth of that memory.
func TestABackupOf50TBIsWrittenAndReadWithinTheMemory(t *testing.T) {
	const backupBytes, partitions, storeBytes, memoryBytes = 50e12, 4096, 500e9, 4 << 30
	w := newWorld(t)
	w.config.Location = t.TempDir()
	w.config.StoreBytes = storeBytes
	w.config.MemoryBytes = memoryBytes
	v, err := Open(w.config)
	check(t, err)
	defer v.Close()
	_, err = v.Mark(t.Context())
	check(t, err)
	owner := &syntheticOwner{Store: v.store.Store, PieceWriters: new(owners), partBytes: v.partBytes, pieceBytes: backupBytes / partitions}
	v.store.Store = owner
	w.job.Members = func(context.Context, backupfile.Header, string) PieceWriters { return owner }
	w.job.Header = func(context.Context) (backupfile.Header, error) {
		types := backupfile.BucketTypes{{Name: "default"}}
		return backupfile.Header{ID: "A", Cluster: w.cluster, Partitions: partitions, BucketTypes: types}, nil
	}

	var chain backupfile.Chain
	peak := peakHeapOf(func() {
		_, err := v.Make(t.Context(), w.job)
		check(t, err)
		listing, err := v.clusterBackups(t.Context(), w.cluster)
		check(t, err)
		backups, faults, err := listing.List(t.Context())
		if len(backups) != 1 || err != nil {
			t.Fatalf("%d backups are listed: %v, %v", len(backups), faults, err)
		}
		chain, err = listing.Chain(t.Context(), backups[0], nil)
		check(t, err)
	})
	t.Logf("%d parts, and a heap of %d MiB", len(owner.listed), peak>>20)
	if b := chain.Last(); b.Size < backupBytes || len(b.Layers[0].Sections) != partitions || peak > memoryBytes/8 {
		t.Errorf("%d bytes in %d sections took a heap of %d MiB", b.Size, len(b.Layers[0].Sections), peak>>20)
	}
}
