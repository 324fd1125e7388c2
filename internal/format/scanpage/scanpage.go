// Package scanpage divides a scan among sets of partitions, and merges their pages. A coordinator
// does so for members, a member for its executors, and an executor for its readers.
package scanpage

import (
	"math"
	"slices"
	"strings"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// Order is the direction of a scan.
type Order struct{ Reverse bool }

// Compare returns a negative number if the scan reaches the name a before b.
func (o Order) Compare(a, b string) int {
	if o.Reverse {
		return strings.Compare(b, a)
	}
	return strings.Compare(a, b)
}

// Covers reports whether a page that ends at through covers name. An empty through is the end of the range.
func (o Order) Covers(through, name string) bool {
	return through == "" || o.Compare(name, through) <= 0
}

// Nearer returns the nearer of two ends of pages.
func (o Order) Nearer(a, b string) string {
	if b != "" && o.Covers(a, b) {
		return b
	}
	return a
}

// After returns what is left of rest once the scan has passed the given names.
func (o Order) After(rest, passed replica.KeyRange) replica.KeyRange {
	if o.Reverse {
		return rest.Intersect(replica.KeyRange{To: passed.From})
	}
	return rest.Intersect(replica.KeyRange{From: passed.To})
}

// Only returns the range that contains only the given name.
func Only(name string) replica.KeyRange { return replica.KeyRange{From: name, To: name + "\x00"} }

// Merge joins pages up to the nearest of their ends, because a page's partitions may have any name
// beyond its end. The result has a name once for each page that lists it, and may share their memory.
func (o Order) Merge(pages []replica.MemberPage) replica.MemberPage {
	switch len(pages) {
	case 0:
		return replica.MemberPage{}
	case 1:
		return pages[0]
	}
	left, right := o.Merge(pages[:len(pages)/2]), o.Merge(pages[len(pages)/2:])
	a, b := left.Entries, right.Entries
	out := replica.MemberPage{
		Entries: make([]replica.ScanEntry, 0, len(a)+len(b)),
		Through: o.Nearer(left.Through, right.Through),
		Refused: slices.Concat(left.Refused, right.Refused),
	}
	for len(a)+len(b) > 0 {
		if len(a) == 0 || (len(b) > 0 && o.Compare(b[0].Name, a[0].Name) < 0) {
			a, b = b, a
		}
		if !o.Covers(out.Through, a[0].Name) {
			break
		}
		out.Entries = append(out.Entries, a[0])
		a = a[1:]
	}
	return out
}

// Share returns r with the limits for some out of all partitions. Hashing spreads the names at
// random, so the mean plus three standard deviations is nearly always enough.
func Share(r replica.Range, some, all int) replica.Range {
	fraction := float64(some) / float64(all)
	mean := float64(r.Limit) * fraction
	deviation := math.Sqrt(mean * (1 - fraction))
	r.Limit = min(r.Limit, int(math.Ceil(mean+3*deviation))+1)
	r.BytesMax = int(float64(r.BytesMax) * fraction)
	return r
}

// Narrow returns the request for some of m's partitions: those to send objects of, and those to
// send only versions of.
func Narrow(m replica.MemberScan, objects, versions []ring.PartitionID) replica.MemberScan {
	m.Range = Share(m.Range, len(objects)+len(versions), len(m.Partitions))
	m.Partitions = slices.Concat(objects, versions)
	m.VersionsOnly = len(versions)
	return m
}

// RefuseAll returns the page that refuses the given partitions with err.
func RefuseAll(partitions []ring.PartitionID, err *replica.Error) (page replica.MemberPage) {
	for _, id := range partitions {
		page.Refused = append(page.Refused, replica.ScanRefusal{Partition: id, Err: err})
	}
	return page
}
