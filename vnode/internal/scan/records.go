package scan

import (
	"errors"
	"slices"

	"github.com/ringd/ringd/internal/format/term"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/internal/records"
)

// unread is the state of an entry that came from an index, until its record has been read.
const unread = replica.ScanUnsure + 1

// planReads completes the unread entries that need only a version which is in memory. It deals the
// others out to readers in turn, so that all readers use up their bytes at about the same name.
func (s *Scan) planReads(versions Versions) {
	r := &s.request
	var toRead []*replica.ScanEntry
	var diskKey []byte
	bytesLeft := r.BytesMax
	for i := range s.page.Entries {
		e := &s.page.Entries[i]
		bytesLeft -= len(e.Object)
		if e.State != unread {
			continue
		}
		if r.Partitions[e.Partition].VersionsOnly && !r.BucketType.IsStrict {
			diskKey = records.AppendDataKey(diskKey[:0], e.Partition, r.keyOf(e.Name))
			if digest, ok := versions(diskKey); ok {
				e.State = replica.ScanListed
				e.Version = digest
				continue
			}
		}
		toRead = append(toRead, e)
	}
	n := taskCount(len(toRead))
	for first := range n {
		s.readers = append(s.readers, &recordReader{request: r, entries: toRead[first:], stride: n, bytesLeft: bytesLeft / n})
	}
}

// recordReader reads the records of every stride-th of its entries: the first, and more while it has bytes left.
type recordReader struct {
	request   *Request
	entries   []*replica.ScanEntry
	stride    int
	bytesLeft int
	decoded   causal.Object // reused for each record
	faults    []Fault
}

func (rr *recordReader) run(engine storage.Reader) {
	for i := 0; i < len(rr.entries); i += rr.stride {
		e := rr.entries[i]
		rr.read(engine, e)
		if e.State == replica.ScanGone && rr.request.BucketType.HasParts {
			e.State = replica.ScanUnsure // the search has passed the object's other parts
		}
		rr.bytesLeft -= len(e.Object)
		if rr.bytesLeft < 0 {
			return
		}
	}
}

// read completes e from its record, which may have changed since the index was read.
func (rr *recordReader) read(engine storage.Reader, e *replica.ScanEntry) {
	r := rr.request
	k := r.keyOf(e.Name)
	e.State = replica.ScanGone
	record, err := engine.Get(records.DataKey(e.Partition, k))
	if errors.Is(err, storage.ErrNotFound) {
		return
	}
	if err != nil {
		rr.faults = append(rr.faults, Fault{Partition: e.Partition, Err: err})
		return
	}
	rr.decoded, err = causal.DecodeObjectOver(record, rr.decoded)
	if err != nil {
		rr.faults = append(rr.faults, Fault{Partition: e.Partition, Err: err, CorruptKey: k.Key})
		return
	}
	e.State = r.stateOf(rr.decoded)
	if e.State == replica.ScanListed && r.lacksTerm(e.Name, rr.decoded) {
		e.State = replica.ScanGone
	}
	r.describe(e, rr.decoded, record)
}

// keyOf returns the key that a name stands for.
func (r *Request) keyOf(name string) replica.Key {
	if r.Index != "" {
		_, name, _ = term.CutEntry(name) // a malformed entry finds no record
	}
	return replica.Key{Type: r.Type, Bucket: r.Bucket, Key: name}
}

// lacksTerm reports whether the record of o shows that an entry of the secondary index is outdated.
func (r *Request) lacksTerm(name string, o causal.Object) bool {
	if r.Index == "" || records.HasApart(o) {
		return false
	}
	code, _, _ := term.CutEntry(name)
	return !slices.Contains(term.ValuesOf(o.Siblings).Codes(r.Index), code)
}

// stateOf judges an object. The value of a strict key is listed even if it has expired, because
// its owners have to agree on the expiry.
func (r *Request) stateOf(o causal.Object) replica.ScanState {
	isStrict := o.Ballots().Accepted != 0
	switch {
	case isStrict && (!o.HasVote() || o.IsUnsettled()):
		return replica.ScanUnsure
	case isStrict && o.Live(), o.LiveAt(r.ExpiredBy):
		return replica.ScanListed
	}
	return replica.ScanGone
}

// describe sets the version and the object of e, whose state is set. The object may be record itself.
func (r *Request) describe(e *replica.ScanEntry, o causal.Object, record []byte) {
	if o.IsRegister() {
		e.Version = uint64(o.Ballots().Accepted) // the digest would also depend on the owner's promise
	} else {
		e.Version = o.Digest()
	}
	switch isVersionEnough := r.Partitions[e.Partition].VersionsOnly && !records.HasApart(o); {
	case e.State == replica.ScanGone || isVersionEnough:
	case r.Heads:
		e.Object = causal.AppendObject(nil, o.Header())
	default:
		e.Object = record
	}
}
