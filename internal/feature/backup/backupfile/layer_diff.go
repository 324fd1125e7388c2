package backupfile

import (
	"cmp"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/bulk/records"
	"github.com/ringd/ringd/internal/format/redisrecord"
)

// LayerDiff turns all records of some sections into the changes that a Layer has to store.
//
// A layer replaces a Redis keyset as a whole, so one changed record needs all others of its
// keyset. A keyset may not fit into memory. Therefore the records before its first change are read
// from the chain a second time.
type LayerDiff struct {
	*Diff
	chain Chain
	out   func(*ringdv1.Record) error

	// keyset is the key of the latest Redis keyset, and omitted counts its records that were not
	// written. Once isKeysetChanged is true, none are omitted.
	keyset          *ringdv1.Key
	omitted         int
	isKeysetChanged bool
	// second is the second reader of the chain, which never overtakes the first. It is nil until needed.
	second *MergeIterator
}

// NewLayerDiff begins a comparison with base, which must have only the compared sections (see
// Chain.Only). The LayerDiff passes the layer's records to out.
func NewLayerDiff(base Chain, out func(*ringdv1.Record) error) (_ *LayerDiff, err error) {
	d := &LayerDiff{chain: base, out: out}
	d.Diff, err = NewDiff(base, d.write)
	return d, err
}

// End must be called after the last Add. It deletes the chain's remaining records.
func (d *LayerDiff) End() error {
	return d.DeleteWhile(func(*ringdv1.Record) bool { return true })
}

func (d *LayerDiff) write(r *ringdv1.Record, isChanged bool) error {
	switch {
	case isInKeyset(r):
		return d.writeInKeyset(r, isChanged)
	case isChanged:
		return d.out(r)
	}
	return nil
}

func (d *LayerDiff) writeInKeyset(r *ringdv1.Record, isChanged bool) error {
	if !isSameKey(d.keyset, r.Key) {
		d.keyset = r.Key
		d.omitted = 0
		d.isKeysetChanged = false
	}
	if !isChanged && !d.isKeysetChanged {
		d.omitted++
		return nil
	}
	d.isKeysetChanged = true
	for ; d.omitted > 0; d.omitted-- {
		if err := d.writeOmitted(); err != nil {
			return err
		}
	}
	return d.out(r)
}

// writeOmitted copies the next record of d.keyset from the chain.
func (d *LayerDiff) writeOmitted() (err error) {
	if d.second == nil {
		keysets := d.chain.Only(func(s records.Section) bool { return s.BucketType == redisrecord.Type })
		d.second, err = keysets.MergeAsBase()
		if err != nil {
			return err
		}
	}
	for {
		r, err := d.second.nextValue()
		if r == nil {
			return cmp.Or(err, ErrTruncated)
		}
		if isSameKey(d.keyset, r.Key) {
			return d.out(r)
		}
	}
}
