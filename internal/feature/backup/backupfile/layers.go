package backupfile

import (
	"bytes"
	"io"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/bulk/records"
	"github.com/ringd/ringd/internal/format/redisrecord"
)

// Layer is the output of one pass over the cluster, in a backup that stores each section (one
// bucket type in one partition) separately. A layer is written without reading the earlier backups.
// So it may delete keys that no earlier backup has, and its records for a Redis keyset
// replace all earlier records of that keyset.
type Layer struct {
	// Full has the partitions for which the layer replaces all earlier ones, sorted.
	Full []uint32
	// Sections lists the sections that have records, in order.
	Sections []StoredSection
	// IsOverlay is true if the layer holds keys that were reread for transactional consistency. Later
	// backups don't build on such a layer.
	IsOverlay bool

	// damaged has the partitions in which Salvage has found damaged sections.
	damaged []uint32
}

// StoredSection is the records of one bucket type in one partition, stored in the format of a
// backup with an empty header.
type StoredSection struct {
	records.Section
	// Bytes is about the size of the stream that Open returns.
	Bytes int64
	Open  func() io.Reader
	// OpenDamaged is like Open, but its reader returns zeros in place of lost bytes. Only Salvage needs it.
	OpenDamaged func() io.Reader

	intact *intactFrames // nil unless Salvage has found the section damaged
}

func (s StoredSection) newReader() (*reader, error) {
	if s.intact != nil {
		return s.intact.newReader(Header{}), nil
	}
	return newReader(s.Open())
}

// HasSections reports whether each section (one bucket type in one partition) of the chain can be
// read independently.
func (c Chain) HasSections() bool {
	return !slices.ContainsFunc(c, func(b *Backup) bool { return b.Layers == nil })
}

// Only returns a chain with only the sections for which keep returns true. Filtering requires HasSections.
// The resulting chains may be merged concurrently.
func (c Chain) Only(keep func(records.Section) bool) (narrow Chain) {
	for _, b := range c {
		if b.Layers == nil {
			narrow = append(narrow, b)
			continue
		}
		copied := *b
		copied.Layers = nil
		for _, l := range b.Layers {
			l.Sections = l.only(keep)
			copied.Layers = append(copied.Layers, l)
		}
		narrow = append(narrow, &copied)
	}
	return narrow
}

// BytesByPartition returns the stored size of each partition that has sections. It requires HasSections.
func (c Chain) BytesByPartition() map[uint32]int64 {
	sizes := make(map[uint32]int64)
	for _, b := range c {
		for _, l := range b.Layers {
			for _, s := range l.Sections {
				sizes[s.Partition] += s.Bytes
			}
		}
	}
	return sizes
}

func (l Layer) only(keep func(records.Section) bool) (kept []StoredSection) {
	for _, s := range l.Sections {
		if keep(s.Section) {
			kept = append(kept, s)
		}
	}
	return kept
}

// Append adds a backup to the chain. Layers have all records of a bucket type that their base lacks. So
// Append leaves out the earlier sections under that name, which belong to a deleted type.
func (c Chain) Append(b *Backup) Chain {
	if len(c) == 0 || b.Layers == nil {
		return append(c, b)
	}
	before, present := c.Last().BucketTypes.byName(), b.BucketTypes.byName()
	isNew := func(name string) bool { return before[name] == nil && present[name] != nil }
	if slices.ContainsFunc(b.BucketTypes.Names(), isNew) {
		c = c.Only(func(s records.Section) bool { return !isNew(s.BucketType) })
	}
	return append(c, b)
}

// ReadLayers verifies the records of all layers, including the IsOverlay layers of earlier backups,
// which Merge skips.
func (c Chain) ReadLayers() error {
	for _, b := range c {
		for _, l := range b.Layers {
			in := &mergeInput{backup: b, unread: l.Sections}
			for isFirst := true; isFirst || in.record != nil; isFirst = false {
				if err := in.advance(); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// WithoutReplaced returns a chain that omits a partition's data wherever a later layer has a full
// copy of that partition. Merging it yields the same current values, and may read much less. But
// it lacks the older values in the omitted data, and some deletions.
func (c Chain) WithoutReplaced() Chain {
	isReplaced := make(map[uint32]bool)
	short := c.Only(func(records.Section) bool { return true })
	for _, b := range slices.Backward(short) {
		for i, l := range slices.Backward(b.Layers) {
			b.Layers[i].Sections = l.only(func(s records.Section) bool { return !isReplaced[s.Partition] })
			for _, p := range l.Full {
				isReplaced[p] = isReplaced[p] || !slices.Contains(l.damaged, p)
			}
		}
	}
	return short
}

// inputs returns a mergeInput for each backup or layer that a merge must read, oldest first.
func (c Chain) inputs() (all []*mergeInput) {
	hasLaterLayer := false
	for _, b := range slices.Backward(c) {
		if b.Layers == nil {
			all = append(all, &mergeInput{backup: b})
		}
		for _, l := range slices.Backward(b.Layers) {
			if !l.IsOverlay || !hasLaterLayer {
				all = append(all, &mergeInput{backup: b, unread: l.Sections, full: l.Full})
			}
			hasLaterLayer = true
		}
	}
	slices.Reverse(all)
	return all
}

// mergeInput reads one layer, or a backup without layers.
type mergeInput struct {
	backup *Backup
	// readsOverlay is true if the input reads only the backup's overlay frames (keys reread for
	// transactional consistency). It is only set for a backup without layers.
	readsOverlay bool
	unread       []StoredSection
	full         []uint32 // Layer.Full
	// fullSections has the sections whose SectionStart the input has passed.
	fullSections map[records.Section]bool
	reader       *reader
	// record is the current record, or nil before the first and after the last. in.previous is the key
	// of the record before it.
	record   *ringdv1.Record
	previous *ringdv1.Key
	// section is the section that in.reader reads. in.gaps has the sections that have lost records between
	// in.previous and in.record. Both are only meaningful for a layer.
	section records.Section
	gaps    []records.Section
}

func (in *mergeInput) isLayer() bool { return in.backup.Layers != nil || in.readsOverlay }

func (in *mergeInput) advance() (err error) {
	in.previous = in.record.GetKey()
	in.gaps = nil
	in.record, err = in.next()
	for err == nil && in.readsOverlay && isSectionStart(in.record) {
		in.addFullSection(records.SectionOf(in.record))
		in.record, err = in.next()
	}
	if err != nil {
		return &ReadError{in.backup, err}
	}
	return nil
}

func (in *mergeInput) addFullSection(s records.Section) {
	if in.reader.isSalvaged {
		return // a lost record must not count as a deletion
	}
	if in.fullSections == nil {
		in.fullSections = make(map[records.Section]bool)
	}
	in.fullSections[s] = true
}

func (in *mergeInput) next() (_ *ringdv1.Record, err error) {
	if in.reader == nil && in.backup.Layers == nil {
		in.reader, err = in.backup.open()
		if err == nil {
			in.reader.readsOverlay = in.readsOverlay
		}
	}
	for err == nil {
		if in.reader != nil {
			err := in.reader.advance()
			if in.reader.hasSkipped {
				in.gaps = append(in.gaps, in.section)
			}
			if err != nil || in.reader.record != nil {
				return in.reader.record, err
			}
		}
		if len(in.unread) == 0 {
			break
		}
		in.reader, err = in.unread[0].newReader()
		in.section = in.unread[0].Section
		in.unread = in.unread[1:]
	}
	return nil, err
}

// replaces reports whether the input has a newer state of r's whole partition, section or Redis
// keyset. r must be the merge's current record.
func (in *mergeInput) replaces(r *ringdv1.Record) bool {
	if _, isFull := slices.BinarySearch(in.full, r.Partition); isFull && !slices.Contains(in.gaps, records.SectionOf(r)) {
		return true
	}
	if in.fullSections[records.SectionOf(r)] {
		return true
	}
	return isInKeyset(r) && in.isLayer() && (isSameKey(in.record.GetKey(), r.Key) || isSameKey(in.previous, r.Key))
}

// isInKeyset reports whether r holds or deletes a Redis keyset, or a part of one.
func isInKeyset(r *ringdv1.Record) bool {
	return r.Key.BucketType == redisrecord.Type && (r.Entry == nil || redisrecord.IsPart(r))
}

func isSameKey(a, b *ringdv1.Key) bool {
	return bytes.Equal(a.GetKey(), b.GetKey()) && bytes.Equal(a.GetBucket(), b.GetBucket()) &&
		a.GetBucketType() == b.GetBucketType()
}
