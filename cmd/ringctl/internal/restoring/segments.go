package restoring

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/internal/feature/bulk/records"
)

const (
	// segmentBytes is the stored size up to which small partitions share a segment, and so their requests.
	segmentBytes = 1 << 20
	// segmentWorkers is how many of the workers each concurrent segment gets.
	segmentWorkers = 3
)

// segment is a part of a restore with its own sequence of records, and its own entry in the journal. It
// has consecutive partitions of one bucket type, or the whole backup.
type segment struct {
	// name identifies the segment in the journal. It is wholeBackup, or like "carts 16-31".
	name  string
	chain backupfile.Chain
}

// wholeBackup is the name of the only segment of a restore that is not divided.
const wholeBackup = ""

// typeOfSegment returns the bucket type in the name of a segment.
func typeOfSegment(name string) string { return name[:max(0, strings.LastIndex(name, " "))] }

// restoreStage is the segments of one bucket type. A stage begins when the one before has ended.
type restoreStage struct {
	segments []segment
	// concurrency is how many segments are restored at a time.
	concurrency int
}

// stages divides the restore. The segments depend only on the backup, the selection and the sendOrder, so
// a resumed restore gets the same ones.
func (r *restorer) stages(chain backupfile.Chain) (all []restoreStage) {
	// movedKeyFilter needs all partitions of a bucket type.
	if !chain.HasSections() || (r.Overwrite && mayHaveMovedKeys(chain)) {
		return []restoreStage{{segments: []segment{{wholeBackup, chain}}, concurrency: 1}}
	}
	for name, ofType := range selectedTypes(chain, r.Selection) {
		s := restoreStage{concurrency: max(1, r.Cluster.Workers/segmentWorkers)}
		bytesMax := int64(segmentBytes)
		if window := r.journal.state.Order.WindowBytes; window > 0 && r.isRehashed(name) {
			// A segment takes all the space for sorting. It leaves an eighth for the sort keys.
			s.concurrency = 1
			bytesMax = window - window/8
		}
		s.segments = divide(ofType, name, bytesMax)
		all = append(all, s)
	}
	return all
}

// divide splits a chain with one bucket type into segments. A segment with several partitions has at most
// bytesMax.
func divide(chain backupfile.Chain, bucketType string, bytesMax int64) (segments []segment) {
	sizes := chain.BytesByPartition()
	for rest := slices.Sorted(maps.Keys(sizes)); len(rest) > 0; {
		n, bytes := 1, sizes[rest[0]]
		for ; n < len(rest) && bytes+sizes[rest[n]] <= bytesMax; n++ {
			bytes += sizes[rest[n]]
		}
		first, last := rest[0], rest[n-1]
		segments = append(segments, segment{
			name:  fmt.Sprintf("%s %d-%d", bucketType, first, last),
			chain: chain.Only(func(s records.Section) bool { return first <= s.Partition && s.Partition <= last }),
		})
		rest = rest[n:]
	}
	return segments
}
