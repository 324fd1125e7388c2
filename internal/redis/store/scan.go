package store

import (
	"cmp"
	"math/bits"
	"strconv"
	"strings"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/format/resp"
	"github.com/ringd/ringd/internal/redis/command"
)

// SCAN returns what it has after so much time, or with so many bytes.
const (
	scanWithin   = time.Second
	scanBytesMax = 4 << 20
)

// scanGrowth is by how much each SCAN of a script raises the least COUNT of the next one. Each costs a round trip, so a loop with a
// small COUNT would run out of time. A script that scans only once gets about as many keys as it has asked for.
const scanGrowth = 10

// A scan may stop inside a group with a shelf. Its client then gets innerFlag, a *cell* and a *step*, which are 53 bits together.
//
// The cell is the first bits of the group's cursor, and a step is the first bits of a key's hash. A cell seldom has further groups,
// but all groups of a cell are scanned side by side: the client has had the keys below the step, of each of them.
const (
	cellBits, stepBits = 30, 22
	innerFlag          = 1 << (cellBits + stepBits)
	steps              = 1 << stepBits
)

// A scan is one call of SCAN.
type scan struct {
	command.Scan
	began time.Time
	// cellShift is the number of a cursor's bits that its cell lacks.
	cellShift int

	// last is the cursor of the last group. In its cell, the scan takes the keys from step begin up to, but without, end.
	last       cursor
	begin, end uint32
	// names has the keys to return. stepsInCell has the steps of its last elements, which are those of that cell.
	names       []string
	stepsInCell []uint32
	left, bytes int
	next        cursor
}

func (w walk) scan(args []string) (resp.Reply, error) {
	asked, err := command.ParseScan(args)
	if err != nil {
		return resp.Reply{}, err
	}
	if t := w.within; t != nil {
		asked.Count = max(asked.Count, min(t.scans*scanGrowth, pageRecordsMax))
		t.scans++
	}
	lastGroup := cursor(w.store.member.State().Ring.Partitions())<<32 - 1
	s := scan{Scan: asked, began: clock.Now(), cellShift: bits.Len64(uint64(lastGroup)) - cellBits, last: cursor(asked.Cursor), end: steps, left: asked.Count}
	if inner := s.last - innerFlag; inner < innerFlag {
		s.last, s.begin = inner/steps<<s.cellShift, uint32(inner%steps)
	}
	if err = w.from(s.last, min(s.left, pageRecordsMax)+1, s.visit); s.end < steps {
		s.stopInCell()
	}
	return resp.Array(resp.Bulk(strconv.FormatUint(uint64(s.next), 10)), resp.Bulks(s.names)), cmp.Or(err, s.Err())
}

func (s *scan) isFull() bool { return s.bytes > scanBytesMax || time.Since(s.began) > scanWithin }

func (s *scan) visit(at cursor, g *listed) bool {
	switch isInCell := at>>s.cellShift == s.last>>s.cellShift; {
	case s.end < steps && !isInCell:
		return false
	case s.end < steps:
		s.left = s.Count // or the second large group of a cell would advance by one key at a time
	case !isInCell:
		s.begin, s.stepsInCell = 0, s.stepsInCell[:0]
	}
	if at != s.last && s.begin == 0 && s.end == steps && (s.left <= 0 && g.hasKeys() || s.isFull()) {
		s.next = at
		return false
	}
	s.last = at
	s.take(g)
	return s.Err() == nil
}

// take takes keys of a group, and lowers s.end if they are too many.
func (s *scan) take(g *listed) {
	const shift = 32 - stepBits
	last := uint32(steps)
	for hash, e := range g.from(s.begin << shift) {
		step := hash >> shift
		if step > last && g.group.HasShelf() && (s.left <= 0 || s.isFull()) {
			s.end = min(s.end, step)
		}
		if step >= s.end || s.Err() != nil {
			return
		}
		if last, s.left = step, s.left-1; s.Accepts(e.Name, e.Type()) {
			s.names, s.stepsInCell = append(s.names, strings.Clone(e.Name)), append(s.stepsInCell, step)
			s.bytes += resp.ReplyOverhead + len(e.Name)
		}
	}
}

// stopInCell leaves the keys from s.end on to the next call.
func (s *scan) stopInCell() {
	before := len(s.names) - len(s.stepsInCell)
	names := s.names[:before]
	for i, step := range s.stepsInCell {
		if step < s.end {
			names = append(names, s.names[before+i])
		}
	}
	s.names, s.next = names, innerFlag|s.last>>s.cellShift<<stepBits|cursor(s.end)
}
