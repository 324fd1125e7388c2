package vault

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"path"
	"slices"
	"sync"

	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/feature/bulk/records"
)

// backupIndex describes a backup in piecesFormat. It is stored as compressed JSON, and encrypted.
type backupIndex struct {
	Header backupfile.Header `json:"header"`
	// Rounds holds the backup's passes over the cluster. There is at least one, and each is incremental
	// to the one before. A round may lack partitions only while the backup is unfinished.
	Rounds []piecesByPartition `json:"rounds"`
	// Overlay locates the records that make the backup transactionally consistent. Later backups don't
	// build on them.
	Overlay []sectionLocation `json:"overlay,omitempty"`
	// FormerTypes names the bucket types that earlier backups of the chain have, and this one lacks.
	FormerTypes []string `json:"former_types,omitempty"`
	// NextToVerify is the index, among the chain's parts (data objects), at which the next backup
	// continues to verify checksums.
	NextToVerify int `json:"next_to_verify,omitempty"`
}

// piecesByPartition holds the output of one pass over the cluster, by partition.
type piecesByPartition map[uint32]partitionPiece

// partitionPiece describes one partition's share of a backup: either all its records, or the
// changes since its previous piece.
type partitionPiece struct {
	PieceInfo
	// Owner is the member that backed up the partition. It is empty if the partition was read through
	// the client API instead.
	Owner    string            `json:"owner,omitempty"`
	Sections []sectionLocation `json:"sections,omitempty"`
	// Records is how many records the partition had. It is exact if IsFull or IsCompared is set, and an
	// estimate otherwise.
	Records int64 `json:"records,omitempty"`
	// IsCompared is true if the changes were found by a comparison with the earlier backups. WhyCompared
	// is the UnknownChangesError that caused it, if any.
	IsCompared  bool   `json:"compared,omitempty"`
	WhyCompared string `json:"why_compared,omitempty"`
	// BaseError is set if the piece is a full one because the earlier backups could not be read.
	BaseError string `json:"base_error,omitempty"`
}

// sectionLocation says where the records of one bucket type and partition are.
type sectionLocation struct {
	BucketType string    `json:"bucket_type"`
	Partition  uint32    `json:"partition"`
	Changed    int64     `json:"changed,omitempty"`
	Deleted    int64     `json:"deleted,omitempty"`
	Extents    []partRef `json:"extents"`
}

func (p partitionPiece) extents() (all []partRef) {
	for _, s := range p.Sections {
		all = append(all, s.Extents...)
	}
	return all
}

func (p partitionPiece) counts() (changed, deleted int64) {
	for _, s := range p.Sections {
		changed += s.Changed
		deleted += s.Deleted
	}
	return changed, deleted
}

// estimateRecords estimates how many records the partition has, given its previous backup. A drop
// in the key count (PieceInfo.Keys) may only mean that tombstones were removed. So unless p is a
// full copy, the estimate falls by no more than the number of deletions in p.
func (p partitionPiece) estimateRecords(before partitionPiece) int64 {
	changed, deleted := p.counts()
	if p.IsFull {
		return changed
	}
	if p.IsCompared {
		return p.Records
	}
	added := min(max(0, p.Keys-before.Keys), changed)
	return max(min(before.Records+added, p.Keys), before.Records-deleted, changed)
}

func (x *backupIndex) lastRound() piecesByPartition { return x.Rounds[len(x.Rounds)-1] }

func (x *backupIndex) totals() backupfile.Totals {
	t := backupfile.Totals{Sections: len(x.Header.BucketTypes) * int(x.Header.Partitions)}
	for _, pieces := range x.Rounds {
		t.Records = 0
		for _, p := range pieces {
			changed, deleted := p.counts()
			t.Records += p.Records
			t.Changed += changed
			t.Deleted += deleted
		}
	}
	return t
}

func (x *backupIndex) encode(w io.Writer) error {
	zip := gzip.NewWriter(w)
	if err := json.NewEncoder(zip).Encode(x); err != nil {
		return err
	}
	return zip.Close()
}

func (v *Vault) readIndex(ctx context.Context, m *Manifest, pace ThrottleFunc) (*backupIndex, error) {
	packed, err := io.ReadAll(v.newExtentReader(ctx, m, m.Index, 1, pace))
	if err != nil {
		return nil, err
	}
	x := new(backupIndex)
	zip, err := gzip.NewReader(bytes.NewReader(packed))
	if err == nil {
		err = json.NewDecoder(zip).Decode(x)
	}
	if err != nil || len(x.Rounds) == 0 {
		// The checksum matched, so this is not corruption: a newer release must have written the index.
		return nil, fmt.Errorf("the index of %s can't be read: %w", nameOf(m), errNewerFormat)
	}
	return x, nil
}

// openPieces opens a backup in piecesFormat. readers is the number of backups that are read
// together, and share the buffers.
func (v *Vault) openPieces(
	ctx context.Context, m *Manifest, readers int, pace ThrottleFunc,
) (*backupfile.Backup, error) {
	b := &backupfile.Backup{Name: nameOf(m)}
	x, err := v.readIndex(ctx, m, pace)
	if err != nil {
		return nil, &backupfile.ReadError{Backup: b, Err: err}
	}
	b.Header = x.Header
	cache := v.newPartCache(ctx, m, cacheBytesMax/int64(readers))
	if m.Base == "" {
		readers = 1 // the full backup has most of the chain's bytes, so it gets the largest chunks
	}
	addLayer := func(l backupfile.Layer, sections []sectionLocation) {
		for _, s := range sections {
			open := func() io.Reader {
				r := v.newExtentReader(ctx, m, s.Extents, readers, pace)
				r.source.cache = cache
				return r
			}
			l.Sections = append(l.Sections, backupfile.StoredSection{
				Section:     records.Section{BucketType: s.BucketType, Partition: s.Partition},
				Bytes:       sizeOf(s.Extents),
				Open:        open,
				OpenDamaged: v.openDamaged(ctx, m, s.Extents, pace),
			})
		}
		slices.SortFunc(l.Sections, func(a, b backupfile.StoredSection) int { return a.Compare(b.Section) })
		b.Layers = append(b.Layers, l)
	}
	for _, pieces := range x.Rounds {
		var l backupfile.Layer
		var sections []sectionLocation
		for partition, p := range pieces {
			sections = append(sections, p.Sections...)
			if p.IsFull {
				l.Full = append(l.Full, partition)
			}
		}
		slices.Sort(l.Full)
		addLayer(l, sections)
	}
	if len(x.Overlay) > 0 {
		addLayer(backupfile.Layer{IsOverlay: true}, x.Overlay)
	}
	return b, nil
}

const (
	// cachedPartBytesMax is the maximum size of a part (a stored object) that is cached, rather than
	// downloaded separately for each section in it.
	cachedPartBytesMax = 2 << 20
	// cacheBytesMax bounds the total size of the objects cached for one chain (a full backup and its
	// incremental backups).
	cacheBytesMax = 32 << 20
)

// partCache maps the name of each small part (stored object) to a function that downloads it once,
// and returns its content. It is safe for concurrent use.
type partCache map[string]func() ([]byte, error)

func (v *Vault) newPartCache(ctx context.Context, m *Manifest, freeBytes int64) partCache {
	cache := make(partCache)
	for _, p := range m.Parts {
		if p.Size > min(cachedPartBytesMax, freeBytes) {
			continue
		}
		freeBytes -= p.Size
		cache[p.Name] = sync.OnceValues(func() ([]byte, error) {
			content := make([]byte, p.Size)
			n, err := v.read(ctx, path.Join(m.Cluster, partsFolder, p.Name), 0, content)
			return content[:n], err
		})
	}
	return cache
}
