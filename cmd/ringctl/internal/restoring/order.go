package restoring

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"os"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cmd/ringctl/internal/extsort"
	"github.com/ringd/ringd/cmd/ringctl/internal/progress"
	"github.com/ringd/ringd/internal/bulk/records"
)

const (
	// DefaultSortBytes is the default of Config.SortBytes. Merging that much takes about 20 MB of memory.
	DefaultSortBytes = 8 << 30
	// sortedBytesMax is the size of the largest record that is sorted. Larger records bypass the sort,
	// because merging holds hundreds of records in memory.
	sortedBytesMax = 64 << 10
	// freeShare limits sorting to 1/freeShare of the free space, because a member may use the same
	// disk.
	freeShare = 4
)

// sendOrder holds the parameters that determine the order in which records are sent. The journal's
// record count is valid only with the same parameters.
type sendOrder struct {
	// WindowBytes is how many bytes are sorted together. 0 disables sorting.
	WindowBytes int64 `json:"window_bytes"`
	// Width is how many partitions are written concurrently.
	Width uint32 `json:"width"`
	// Placements is a hash of the parameters that map keys to partitions in the target cluster.
	Placements string `json:"placements"`
}

// chooseOrder determines the order in which records are sent, based on how the target cluster maps
// keys to partitions, and records it in the journal. It keeps the order of an interrupted restore
// if possible.
func (r *restorer) chooseOrder(ctx context.Context) error {
	ring, err := r.Cluster.Client.Admin().Ring(ctx, &ringdv1.RingRequest{Partition: new(uint32)})
	if err != nil {
		return err
	}
	r.placements = make(map[string]records.Placement)
	for name, t := range r.types {
		if !t.Strict && t.Data == ringdv1.DataKind_DATA_KIND_NONE {
			seed := cmp.Or(ring.TypeSeeds[name], ring.Seed)
			r.placements[name] = records.Placement{
				BucketType: name,
				Separator:  ring.Separators[name],
				Seed:       seed,
				Partitions: ring.Partitions,
			}
		}
	}
	hash := fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, r.placements)))
	state := &r.journal.state
	if state.Done > 0 {
		if state.Order.Placements == hash && state.Order.WindowBytes <= r.SortBytes {
			return nil
		}
		r.notef("--sort-space is lower than before, or a bucket type was created again: starting over, which does no harm")
		state.Done = 0
	}
	// Write to few partitions at a time, which reduces compactions, but to enough of them to keep all
	// members busy.
	width := 1 + max(0, len(ring.Members)-int(ring.Replicas))
	state.Order = sendOrder{WindowBytes: r.windowBytes(), Width: uint32(width), Placements: hash}
	return nil
}

// windowBytes returns SortBytes, limited by the free temporary space.
func (r *restorer) windowBytes() int64 {
	const recordsWorthNote = 1_000_000
	room := max(extsort.RunBytes, extsort.FreeBytes()/freeShare)
	if room < r.SortBytes && r.backup.Totals.Records >= recordsWorthNote {
		r.notef("%s has room on disk to sort only %s at a time: a large restore is faster if TMPDIR names a place with more",
			os.TempDir(), progress.Bytes(room))
	}
	return min(room, r.SortBytes)
}

// sortWindow sorts plain values of one bucket type into the order in which the cluster stores them.
// Other records pass through unsorted.
type sortWindow struct {
	sendOrder
	// placements holds the key-to-partition mapping of each bucket type whose records are sorted.
	placements map[string]records.Placement
	to         recordSink

	sorter extsort.Sorter
	// values counts the records in the sorter that are not deletions.
	values       int64
	key, encoded []byte // scratch buffers, reused between records
}

func (w *sortWindow) add(r *ringdv1.Record) (err error) {
	placement, isSorted := w.placements[r.Key.BucketType]
	if !isSorted || w.WindowBytes == 0 || r.Entry != nil || proto.Size(r) > sortedBytesMax {
		return w.to(r)
	}
	partition := placement.Partition(string(r.Key.Bucket), string(r.Key.Key))
	w.key = binary.BigEndian.AppendUint32(w.key[:0], partition/max(1, w.Width))
	w.key = append(w.key, r.Key.Bucket...)
	w.key = append(w.key, 0)
	w.key = append(w.key, r.Key.Key...)
	w.encoded, err = (proto.MarshalOptions{}).MarshalAppend(w.encoded[:0], r)
	if err != nil {
		return err
	}
	if err := w.sorter.Add(w.key, w.encoded); err != nil {
		return err
	}
	if !r.Deleted {
		w.values++
	}
	if w.sorter.Size() < w.WindowBytes {
		return nil
	}
	return w.flush()
}

// flush sends all buffered records to w.to, in sorted order.
func (w *sortWindow) flush() error {
	return w.sorter.Drain(func(_, encoded []byte) error {
		r := new(ringdv1.Record)
		if err := proto.Unmarshal(encoded, r); err != nil {
			return err
		}
		if !r.Deleted {
			w.values--
		}
		return w.to(r)
	})
}
