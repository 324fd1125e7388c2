package quorum

import (
	"github.com/ringd/ringd/internal/format/scanpage"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// A merge of replicas has only values that one of them has. So a key that none of its R owners lists
// has no value, and a scan needs neither tombstones nor seen vectors. If all R list the same version,
// that is what a get would return. Any other key is Unconfirmed, and a get decides. A scan therefore
// never takes one owner's missing record for a deletion (see dispute.go).
//
// The deletion of a strict key counts only once it is chosen. So owners list these tombstones, and
// have to agree on them as on values.

// result merges the members' pages.
func (r *scanRead) result() Result {
	merged := scanpage.Order{Reverse: r.ask.Range.Reverse}.Merge(r.pages)
	out := Parts{Through: merged.Through, Done: merged.Through == ""}
	if !out.Done && !r.ask.Range.Keys.Contains(out.Through) {
		return Result{Err: replica.Errorf(replica.KindCorrupt, "merging pages: an owner's page ends outside the range")}
	}
	out.Parts = make([]Part, 0, min(len(merged.Entries), r.ask.Range.Limit))
	for rest := merged.Entries; len(rest) > 0; {
		n := 1
		for n < len(rest) && rest[n].Name == rest[0].Name {
			n++
		}
		entries := rest[:n]
		rest = rest[n:]
		verdict := r.judge(entries)
		if verdict == replica.ScanGone {
			continue
		}
		o, err := largestObject(entries)
		if err != nil {
			return Result{Err: replica.Errorf(replica.KindCorrupt, "decoding an owner's answer: %v", err)}
		}
		isUnconfirmed := verdict == replica.ScanUnsure || !o.Live()
		out.Parts = append(out.Parts, Part{Name: entries[0].Name, Object: o, Unconfirmed: isUnconfirmed})
	}
	return Result{Parts: out}
}

// judge combines the owners' entries for one name.
func (r *scanRead) judge(entries []replica.ScanEntry) replica.ScanState {
	allAgree := len(entries) == r.partitions[entries[0].Partition].need
	gone := 0
	for _, e := range entries {
		allAgree = allAgree && e.Version == entries[0].Version && e.State != replica.ScanUnsure
		gone += boolToInt(e.State == replica.ScanGone)
	}
	switch {
	case allAgree && gone == 0:
		return replica.ScanListed
	case allAgree, gone == len(entries) && !r.view.Quorums.Linearizable:
		return replica.ScanGone
	}
	return replica.ScanUnsure
}

// largestObject returns the object with the largest values. If the entries differ, it tells the
// caller how much a get of the key may return.
func largestObject(entries []replica.ScanEntry) (largest causal.Object, _ error) {
	for _, e := range entries {
		if len(e.Object) == 0 {
			continue
		}
		o, err := causal.DecodeObject(e.Object)
		if err != nil {
			return o, err
		}
		if !largest.Live() || replica.SizeOf(o).Bytes > replica.SizeOf(largest).Bytes {
			largest = o
		}
	}
	return largest, nil
}
