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
	"github.com/ringd/ringd/cmd/ringctl/internal/progress"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/feature/bulk/extsort"
	"github.com/ringd/ringd/internal/feature/bulk/records"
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
	// recordsWorthNote is the size of a backup from which the user is told how to restore it faster.
	recordsWorthNote = 1_000_000
)

// sendOrder holds the parameters that determine the order in which records are sent. The journal's
// record counts are valid only with the same parameters.
type sendOrder struct {
	// WindowBytes is how many bytes are sorted together. 0 disables sorting.
	WindowBytes int64 `json:"window_bytes"`
	// Width is how many partitions are written concurrently.
	Width uint32 `json:"width"`
	// Placements is a hash of the parameters that map the sorted keys to partitions in the target cluster.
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
	r.targets = make(map[string]records.Placement)
	r.placements = make(map[string]records.Placement)
	r.lastTypeDeletion = ring.LastTypeDeletion
	for name, t := range r.types {
		target := records.Placement{
			BucketType: name,
			Separator:  ring.Separators[name],
			Seed:       cmp.Or(ring.TypeSeeds[name], ring.Seed),
			Partitions: ring.Partitions,
		}
		r.targets[name] = target
		if !isPlain(t) {
			continue
		}
		if target != savedPlacement(r.backup.Header, t) || r.Into != "" {
			r.placements[name] = target
		}
	}
	r.noteSeed(ring)
	r.order = r.keptOrNewOrder(ring)
	r.journal.state.Order = r.order
	return nil
}

// keptOrNewOrder returns the order in the journal if its progress is still valid, and a new one otherwise.
func (r *restorer) keptOrNewOrder(ring *ringdv1.RingResponse) sendOrder {
	hash := hashOfPlacements(r.placements)
	if r.journal.hasProgress() {
		if old := r.journal.state.Order; old.Placements == hash && old.WindowBytes <= r.SortBytes {
			return old
		}
		r.notef("--sort-space is lower than before, or a bucket type was created again: starting over, which does no harm")
		r.journal.startOver()
		for name := range r.types {
			r.journal.state.Evidence.Forget(name)
		}
	}
	if len(r.placements) == 0 {
		return sendOrder{Placements: hash}
	}
	// Write to few partitions at a time, which reduces compactions, but to enough of them to keep all
	// members busy. Each of them needs the workers and the memory for a whole table.
	width := min(1+max(0, len(ring.Members)-int(ring.Replicas)), r.tablesAtOnce())
	return sendOrder{WindowBytes: r.windowBytes(), Width: uint32(width), Placements: hash}
}

func hashOfPlacements(placements map[string]records.Placement) string {
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, placements)))
}

// isPlain reports whether the keys of t have plain values, and are written without Paxos.
func isPlain(t *ringdv1.BucketType) bool {
	return !t.Strict && t.Data == ringdv1.DataKind_DATA_KIND_NONE
}

// isRehashed reports whether the plain values of a bucket type are in other partitions than in the backup.
func (r *restorer) isRehashed(bucketType string) bool {
	_, ok := r.placements[bucketType]
	return ok
}

// savedPlacement returns how the cluster of a backup mapped the keys of t to partitions. Its Seed is 0 if
// that is not known.
func savedPlacement(h backupfile.Header, t *ringdv1.BucketType) records.Placement {
	seed, ok := h.TypeSeeds[t.Name]
	if !ok {
		seed = h.Seed
	}
	return records.Placement{BucketType: t.Name, Separator: t.Separator, Seed: seed, Partitions: h.Partitions}
}

// FlagsOfNewCluster returns the flags of ringd with which a new cluster restores a backup without
// sorting. It returns "" if the backup lacks the hash seed.
func FlagsOfNewCluster(h backupfile.Header) string {
	if h.Seed == 0 {
		return ""
	}
	return fmt.Sprintf("--hash-seed %d --partitions %d", h.Seed, h.Partitions)
}

// noteSeed tells the user if another cluster would restore a large backup faster.
func (r *restorer) noteSeed(ring *ringdv1.RingResponse) {
	flags := FlagsOfNewCluster(r.backup.Header)
	isAlike := r.backup.Seed == ring.Seed && r.backup.Partitions == ring.Partitions
	if flags != "" && !isAlike && r.isWhole() && r.backup.Totals.Records >= recordsWorthNote {
		r.notef("this restore has to sort: it is faster into a new cluster whose members have %s", flags)
	}
}

// windowBytes returns SortBytes, limited by the free temporary space.
func (r *restorer) windowBytes() int64 {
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
	_, isSorted := w.placements[r.Key.BucketType]
	if !isSorted || w.WindowBytes == 0 || r.Entry != nil || proto.Size(r) > sortedBytesMax {
		return w.to(r)
	}
	w.key = binary.BigEndian.AppendUint32(w.key[:0], w.partitionSetOf(r))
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

// partitionSetOf returns the number of the set of partitions that r is written with. Without sorting, that is
// the partition itself.
func (w *sortWindow) partitionSetOf(r *ringdv1.Record) uint32 {
	if _, isSorted := w.placements[r.Key.BucketType]; !isSorted {
		return r.Partition
	}
	return w.partitionOf(r) / max(1, w.Width)
}

// partitionOf returns the partition of a plain value in the cluster.
func (w *sortWindow) partitionOf(r *ringdv1.Record) uint32 {
	placement, isSorted := w.placements[r.Key.BucketType]
	if !isSorted {
		return r.Partition
	}
	return placement.Partition(string(r.Key.Bucket), string(r.Key.Key))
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
