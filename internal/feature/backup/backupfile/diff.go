package backupfile

import (
	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/bulk/records"
)

// Diff finds changes by comparing the cluster's records with those of a chain.
type Diff struct {
	base *MergeIterator
	old  *ringdv1.Record // the next record of the chain to compare; nil after the last
	emit func(r *ringdv1.Record, isChanged bool) error
}

// NewDiff begins a comparison with base. The Diff calls emit, in order, with each of the cluster's
// records, and with a deletion for each record that only base has.
func NewDiff(base Chain, emit func(r *ringdv1.Record, isChanged bool) error) (*Diff, error) {
	merged, err := base.MergeAsBase()
	if err != nil {
		return nil, err
	}
	d := &Diff{base: merged, emit: emit}
	return d, d.advance()
}

// Add compares r, which is the cluster's next record.
func (d *Diff) Add(r *ringdv1.Record) error {
	if err := d.DeleteWhile(func(old *ringdv1.Record) bool { return records.Compare(old, r) < 0 }); err != nil {
		return err
	}
	if d.old == nil || records.Compare(d.old, r) > 0 {
		return d.emit(r, true)
	}
	if err := d.emit(r, !proto.Equal(d.old, r)); err != nil {
		return err
	}
	return d.advance()
}

// DeleteWhile emits deletions for the chain's next records, as long as isGone accepts them.
func (d *Diff) DeleteWhile(isGone func(old *ringdv1.Record) bool) error {
	for d.old != nil && isGone(d.old) {
		if err := d.emit(records.Deletion(d.old), true); err != nil {
			return err
		}
		if err := d.advance(); err != nil {
			return err
		}
	}
	return nil
}

// SkipWhile passes over the chain's next records, as long as isDone accepts them.
func (d *Diff) SkipWhile(isDone func(old *ringdv1.Record) bool) error {
	for d.old != nil && isDone(d.old) {
		if err := d.advance(); err != nil {
			return err
		}
	}
	return nil
}

func (d *Diff) advance() (err error) {
	d.old, err = d.base.nextValue()
	return err
}

// nextValue is like Next, but skips deletions.
func (m *MergeIterator) nextValue() (*ringdv1.Record, error) {
	for {
		r, err := m.Next()
		if !r.GetDeleted() {
			return r, err
		}
	}
}
