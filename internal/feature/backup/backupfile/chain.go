package backupfile

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/bulk/records"
)

// ChainMax is the maximum length of a Chain (a full backup and its increments). Once it is reached,
// the next backup is a full one. It bounds the memory and the open files of a restore, and how many
// backups one corrupt file can spoil.
const ChainMax = 100

// ErrSeveralInStream means that a streamed pipe had more than one backup. Only the first was read.
var ErrSeveralInStream = errors.New("with --stream, each backup needs a pipe of its own")

// ErrNoBase means that the sources lack a backup of the chain.
var ErrNoBase = errors.New("all backups since the last full one are needed")

// Backup is one backup among the [Sources].
type Backup struct {
	// Name is the name of the file or pipe.
	Name string
	Header
	// Ended is when the backup finished reading the cluster. It is zero in backups written by earlier
	// releases.
	Ended time.Time
	// Totals, Cut and Size, in bytes, are zero for a streamed backup until it has been read. So is Ended.
	Totals Totals
	Cut    TxnConsistency
	Size   int64
	// Layers is nil unless the backup stores each section (one bucket type in one partition)
	// separately. If Layers is set, Totals.Records may be an estimate.
	Layers []Layer

	open func() (*reader, error)
	// openDamaged is like StoredSection.OpenDamaged, for a backup without layers.
	openDamaged func() io.Reader
	isStreamed  bool
	// isSalvaged is true if the chain that ends with this backup comes from Salvage, and so may lack records.
	isSalvaged bool
}

func (b *Backup) setEnd(r *reader) {
	b.Ended = r.trailer.Ended
	b.Totals = r.trailer.Totals
	b.Size = r.at.offset
	b.Cut = r.trailer.Cut
}

// ReadError says which backup of a chain could not be read.
type ReadError struct {
	Backup *Backup
	Err    error
}

func (e *ReadError) Error() string { return e.Backup.Name + ": " + e.Err.Error() }
func (e *ReadError) Unwrap() error { return e.Err }

// Chain is a full backup followed by its incremental backups, oldest first. Together they hold the
// cluster's data as of the last backup.
type Chain []*Backup

// Last returns the newest backup of the chain.
func (c Chain) Last() *Backup { return c[len(c)-1] }

// WhyNoBase returns why the next backup can't be an increment on the chain, or "" if it can.
func (c Chain) WhyNoBase(next Header) string {
	if len(c) >= ChainMax {
		return fmt.Sprintf("%d backups build on each other, the limit", len(c))
	}
	present := next.BucketTypes.byName()
	for _, b := range c {
		for _, former := range b.BucketTypes {
			// An incremental backup would contain deletions of the old data type's records, which
			// the new type would reject in a restore.
			if t := present[former.Name]; t != nil && t.Data != former.Data {
				return fmt.Sprintf("bucket type %s has another data type than in backup %d", t.Name, b.Number)
			}
		}
	}
	if moved := c.MovedTypes(next); len(moved) > 0 {
		return fmt.Sprintf("bucket type %s may have another separator or hash seed than in earlier backups", moved[0])
	}
	return ""
}

// MovedTypes returns the sorted names of the bucket types whose keys may map to different
// partitions under the given header than in the chain's backups.
func (c Chain) MovedTypes(next Header) []string {
	present := next.BucketTypes.byName()
	moved := make(map[string]bool)
	for _, b := range c {
		for _, former := range b.BucketTypes {
			t := present[former.Name]
			if t == nil {
				continue
			}
			isSeedUnknown := (former.Shared && b.TypeSeeds == nil) || (t.Shared && next.TypeSeeds == nil)
			if isSeedUnknown || b.TypeSeeds[t.Name] != next.TypeSeeds[t.Name] || former.Separator != t.Separator {
				moved[t.Name] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(moved))
}

// IsStreamed reports whether the chain can be read only once.
func (c Chain) IsStreamed() bool {
	return slices.ContainsFunc(c, func(b *Backup) bool { return b.isStreamed })
}

// Chain returns the chain that ends with the backup of the given number, or with the newest for 0.
func (s *Sources) Chain(number int) (Chain, error) {
	if len(s.Backups) == 0 {
		return nil, errors.New("there is no backup")
	}
	at := len(s.Backups) - 1
	if number != 0 {
		if at = slices.IndexFunc(s.Backups, func(b *Backup) bool { return b.Number == number }); at < 0 {
			return nil, fmt.Errorf("there is no backup %d", number)
		}
	}
	chain := Chain{s.Backups[at]}
	for first := chain[0]; first.Base != ""; first = chain[0] {
		if at = slices.IndexFunc(s.Backups[:at], func(b *Backup) bool { return b.ID == first.Base }); at < 0 {
			if i := slices.IndexFunc(s.Faults, func(f Fault) bool { return f.Number == first.Number-1 }); i >= 0 {
				return nil, s.Faults[i].Err
			}
			return nil, fmt.Errorf("%s has only the changes since backup %d, which is missing or belongs to another chain: %w",
				first.Name, first.Number-1, ErrNoBase)
		}
		chain = slices.Insert(chain, 0, s.Backups[at])
	}
	return chain, nil
}

// MergeIterator merges the records of a chain's backups. For each key and entry, the newest backup that
// has it wins.
type MergeIterator struct {
	chain  Chain
	inputs []*mergeInput
	values int64 // records merged so far, without deletions, counted as if there were no overlay frames
	// replaced holds the older records that were superseded by the record that Next last returned.
	replaced []*ringdv1.Record
}

// Merge begins to read the chain. An empty chain has no records. A chain with streamed backups can be read only once.
func (c Chain) Merge() (*MergeIterator, error) {
	inputs := c.inputs()
	if len(c) > 0 && c.Last().Cut.HasOverlay && !c.Last().isStreamed {
		inputs = append(inputs, &mergeInput{backup: c.Last(), readsOverlay: true})
	}
	return c.merge(inputs)
}

// MergeAsBase is like Merge, for computing the next incremental backup. It skips overlay frames
// (keys reread for transactional consistency), which only apply when their own backup is restored.
func (c Chain) MergeAsBase() (*MergeIterator, error) { return c.merge(c.inputs()) }

func (c Chain) merge(inputs []*mergeInput) (*MergeIterator, error) {
	m := &MergeIterator{chain: c, inputs: inputs}
	for _, in := range m.inputs {
		if err := in.advance(); err != nil {
			return nil, err
		}
	}
	return m, nil
}

// Next returns the next record, which may be a deletion. It returns nil after the last one.
func (m *MergeIterator) Next() (*ringdv1.Record, error) {
	for {
		next, newest := firstOf(m.inputs)
		if next == nil {
			return nil, m.checkEnd()
		}
		if m.isCounted(next) {
			m.values++
		}
		if err := m.advancePast(next); err != nil {
			return nil, err
		}
		if !next.Deleted {
			return next, nil
		}
		hadValue := slices.ContainsFunc(m.replaced, func(r *ringdv1.Record) bool { return !r.Deleted })
		if hadValue || !m.inputs[newest].isLayer() {
			return next, nil
		}
	}
}

// firstOf returns the first of the inputs' current records in sort order, or nil if all inputs are
// exhausted. It also returns the index of the newest input that holds a version of that record.
func firstOf(inputs []*mergeInput) (next *ringdv1.Record, newest int) {
	for i, in := range inputs {
		if in.record != nil && (next == nil || records.Compare(in.record, next) <= 0) {
			next = in.record
			newest = i
		}
	}
	if next != nil && slices.ContainsFunc(inputs[newest+1:], func(in *mergeInput) bool { return in.replaces(next) }) {
		next = records.Deletion(next)
	}
	return next, newest
}

// isCounted reports whether the given record is included in the backup's Totals.Records.
func (m *MergeIterator) isCounted(next *ringdv1.Record) bool {
	last := len(m.inputs) - 1
	if !m.inputs[last].readsOverlay {
		return !next.Deleted
	}
	scanned, _ := firstOf(m.inputs[:last])
	return scanned != nil && !scanned.Deleted && records.Compare(scanned, next) == 0
}

// advancePast advances every input that is positioned at a version of r, and collects the
// superseded versions in m.replaced.
func (m *MergeIterator) advancePast(r *ringdv1.Record) error {
	m.replaced = m.replaced[:0]
	for _, in := range m.inputs {
		if in.record == r || (in.record != nil && records.Compare(in.record, r) == 0) {
			if in.record != r {
				m.replaced = append(m.replaced, in.record)
			}
			if err := in.advance(); err != nil {
				return err
			}
		}
	}
	return nil
}

// EarlierValues returns the plain values that earlier backups hold for the key that Next last
// returned.
func (m *MergeIterator) EarlierValues() (values [][]byte) {
	for _, r := range m.replaced {
		for _, s := range r.Siblings {
			values = append(values, s.Value)
		}
	}
	return values
}

// checkEnd checks that no input has trailing bytes, and that the merge yielded as many records as
// the last backup counted in the cluster.
func (m *MergeIterator) checkEnd() error {
	if len(m.chain) > 0 && m.chain.Last().isSalvaged {
		return nil
	}
	for _, in := range m.inputs {
		if in.isLayer() {
			continue
		}
		if n, _ := in.reader.in.Read(make([]byte, 1)); n > 0 {
			return fmt.Errorf("%s has more data after its first backup, which was not read: %w",
				in.backup.Name, ErrSeveralInStream)
		}
		if in.backup.isStreamed {
			in.backup.setEnd(in.reader)
		}
	}
	if !m.chain.HasSections() && m.values != m.chain.Last().Totals.Records {
		last := m.chain.Last()
		return fmt.Errorf("%s: %w: merging its chain yields %d records instead of %d",
			last.Name, ErrCorrupt, m.values, last.Totals.Records)
	}
	return nil
}

// DropWithoutBase moves the backups whose base backup is missing from Backups to Faults.
func (s *Sources) DropWithoutBase() {
	var kept []*Backup
	for _, b := range s.Backups {
		if b.Base == "" || slices.ContainsFunc(kept, func(base *Backup) bool { return base.ID == b.Base }) {
			kept = append(kept, b)
		} else {
			s.Faults = append(s.Faults, Fault{
				Number: b.Number,
				Err:    fmt.Errorf("%s depends on backup %d, which is missing, belongs to another chain or can't be restored", b.Name, b.Number-1),
			})
		}
	}
	s.Backups = kept
}

// ReadAll verifies the chain by reading all its records.
func (c Chain) ReadAll() error {
	m, err := c.Merge()
	if err != nil {
		return err
	}
	for {
		if r, err := m.Next(); r == nil {
			return err
		}
	}
}
