package replica

import "github.com/ringd/ringd/ring"

// KeyRange is the half-open range of keys [From, To), in byte order. An empty To means no upper
// bound, so the zero value contains all keys.
type KeyRange struct{ From, To string }

// PrefixRange returns the range of the keys that begin with prefix.
func PrefixRange(prefix string) KeyRange {
	for i := len(prefix) - 1; i >= 0; i-- {
		if prefix[i] < 0xff {
			return KeyRange{From: prefix, To: prefix[:i] + string([]byte{prefix[i] + 1})}
		}
	}
	return KeyRange{From: prefix}
}

// Contains reports whether key is in r.
func (r KeyRange) Contains(key string) bool { return key >= r.From && (r.To == "" || key < r.To) }

// Intersect returns the range of the keys that are in both r and other.
func (r KeyRange) Intersect(other KeyRange) KeyRange {
	r.From = max(r.From, other.From)
	endsEarlier := other.To != "" && other.To < r.To
	if r.To == "" || endsEarlier {
		r.To = other.To
	}
	return r
}

// Range asks an owner for the first or the last records in a range of keys. The answer is a
// PartsAnswer, sorted in ascending order in both cases. It omits large values, which are stored
// separately from their records.
type Range struct {
	Type, Bucket string
	// Index, if not empty, names a secondary index to scan. The range and the returned names then refer
	// to index entries, and each entry is returned with the record that it points to.
	Index string
	Keys  KeyRange
	// Reverse asks for the last records.
	Reverse bool
	// Limit is the maximum number of records to return, including tombstones.
	Limit int
	// BytesMax ends the answer once its records have reached this total size.
	BytesMax int
	// Heads leaves out all values.
	Heads bool
	// Verified is as in [Read].
	Verified bool
}

// Ranges asks a member to pass a Range to its vnodes of several partitions.
type Ranges struct {
	Range      Range
	Partitions []ring.PartitionID // at least one
}

// RangesAnswer has a PartsAnswer or a Failure for each of the partitions.
type RangesAnswer struct{ Answers []Message }

func (Range) message()        {}
func (Ranges) message()       {}
func (RangesAnswer) message() {}
