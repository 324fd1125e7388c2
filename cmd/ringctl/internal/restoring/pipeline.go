package restoring

import (
	"errors"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/feature/bulk/records"
)

// ErrNotInBackup means that a chosen key, prefix, bucket or bucket type has no values in the backup.
var ErrNotInBackup = errors.New("not in the backup")

// errStopped means that no further records are wanted.
var errStopped = errors.New("reading the backup: stopped by the consumer")

// pipeline yields the records of a segment, one bucket type after the other. It reads them, filters
// them by the user's selection, drops spurious deletions (see movedKeyFilter), and sorts them. No
// step depends on timing, so a resumed restore gets the same sequence. Changing the sequence
// requires a new journalVersion.
type pipeline struct {
	chain  backupfile.Chain
	choice Selection
	types  map[string]*ringdv1.BucketType
	damage damage
	moved  movedKeyFilter
	window sortWindow

	// bucketType is the bucket type of the most recent record selected for the restore.
	bucketType string
	// missing is the set of requested buckets for which the backup has yielded no value yet.
	missing map[string]bool
	// read counts the values read from the backup, whether or not they are selected.
	read int64
	// deletions counts the selected deletion records that were skipped because Overwrite does not apply.
	deletions int64
}

func (r *restorer) newPipeline(chain backupfile.Chain) *pipeline {
	p := &pipeline{chain: chain, choice: r.Selection, types: r.types, damage: r.damage, missing: make(map[string]bool)}
	for _, name := range r.Buckets {
		p.missing[name] = true
	}
	return p
}

// all is an iterator over the records to restore. An error, if any, is yielded last.
func (p *pipeline) all(yield func(*ringdv1.Record, error) bool) {
	defer p.moved.sorter.Reset()
	defer p.window.sorter.Reset()
	p.moved.to = p.window.add
	p.window.to = func(r *ringdv1.Record) error {
		if !yield(r, nil) {
			return errStopped
		}
		return nil
	}
	next := p.window.add
	if p.choice.Overwrite && mayHaveMovedKeys(p.chain) {
		next = p.moved.add
	}
	err := p.addSections(func(s records.Section) bool { return !p.damage.sections[s] }, next)
	if err == nil && len(p.damage.sections) > 0 {
		// The damaged sections come last, because they can't share batches with the others.
		err = p.addSections(func(s records.Section) bool { return p.damage.sections[s] }, p.window.add)
	}
	if err != nil && !errors.Is(err, errStopped) {
		yield(nil, err)
	}
}

// addSections passes the selected records of the wanted sections through all stages.
func (p *pipeline) addSections(isWanted func(records.Section) bool, next recordSink) error {
	err := read(p.chain.Only(isWanted), p.choice, func(r *ringdv1.Record) error {
		if !isWanted(records.SectionOf(r)) {
			return nil // a backup without layers is read whole
		}
		return p.add(r, next)
	})
	if err != nil {
		return err
	}
	return p.flush()
}

// add passes the part of r that is selected for the restore, if any, to the next stage.
func (p *pipeline) add(r *ringdv1.Record, next recordSink) error {
	r = p.choose(r)
	if r == nil {
		return nil
	}
	if r.Key.BucketType != p.bucketType {
		p.bucketType = r.Key.BucketType
		if err := p.flush(); err != nil {
			return err
		}
	}
	if p.choice.Into != "" {
		r = proto.CloneOf(r)
		r.Key.Bucket = []byte(p.choice.Into)
	}
	if r.Earlier != nil && !p.overwrites(r) {
		r = proto.CloneOf(r) // the backup reader may still use the original
		r.Earlier = nil
	}
	return next(r)
}

// flush emits the buffered records at the end of a bucket type.
func (p *pipeline) flush() error {
	if err := p.moved.flush(); err != nil {
		return err
	}
	return p.window.flush()
}

// position returns how many values of the backup have been processed, including those not selected for the restore.
func (p *pipeline) position() int64 { return p.read - p.window.values }

// choose counts a record of the backup, and returns the part to restore, or nil.
func (p *pipeline) choose(r *ringdv1.Record) *ringdv1.Record {
	if !r.Deleted {
		p.read++
	}
	t := p.types[r.Key.BucketType]
	if t == nil || !p.choice.hasBucketOf(r.Key) {
		return nil
	}
	r = p.choice.narrow(r, t)
	switch {
	case r == nil:
	case !r.Deleted:
		delete(p.missing, string(r.Key.Bucket))
	case !p.overwrites(r), p.damage.keepsKeys[t.Name]:
		p.deletions++
		return nil
	}
	return r
}

// findBuckets reads the backup until it has found a value in every requested bucket. It returns an
// error if a bucket has none.
func (p *pipeline) findBuckets() error {
	err := read(p.chain, p.choice, func(r *ringdv1.Record) error {
		p.choose(r)
		if len(p.missing) == 0 {
			return errStopped
		}
		return nil
	})
	if err != nil && !errors.Is(err, errStopped) {
		return err
	}
	for _, name := range p.choice.Buckets {
		if p.missing[name] {
			return p.choice.errMissing(name)
		}
	}
	return nil
}
