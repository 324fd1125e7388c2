package store

import (
	"cmp"
	"math/bits"
	"strconv"
	"strings"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/format/resp"
)

// SCAN returns its results so far once it reaches this time or size.
const (
	scanWithin   = time.Second
	scanBytesMax = 4 << 20
)

// scanGrowth is how much the minimum COUNT increases with each SCAN in one script or transaction.
// Every SCAN costs a round trip, so a loop with a small COUNT would otherwise time out. The first
// SCAN uses the requested COUNT.
const scanGrowth = 10

// SCAN may stop in the middle of a large keyset (keys that share a hash tag). It then returns a
// 53-bit cursor made of innerFlag, a number that locates the keyset (the *cell*), and a number that
// locates the key within the keyset (the *step*).
//
// In such a cursor, the cell is the top cellBits of the keyset's scanCursor, and the step is the top
// stepBits of the next key's hash. In the rare case that several keysets share a cell, they are
// scanned in lockstep: all their keys below the step have been returned.
const (
	cellBits, stepBits = 30, 22
	innerFlag          = 1 << (cellBits + stepBits)
	steps              = 1 << stepBits
)

// A keyScan holds the state of one SCAN command.
type keyScan struct {
	command.ScanArgs
	began time.Time
	// cellShift is the right shift that reduces a scanCursor to its cell (its top cellBits bits).
	cellShift int

	// last is the cursor of the most recently visited keyset. The fields begin and end let a SCAN
	// resume and stop inside a large keyset: it returns only keys whose hash prefix is in [begin,
	// end). They apply to all keysets whose cursor has the same top cellBits as last.
	last       scanCursor
	begin, end uint32
	// names holds the keys to return. The last len(stepsInCell) of them are from the current cell
	// (cursor prefix), and stepsInCell holds their hash prefixes.
	names       []string
	stepsInCell []uint32
	left, bytes int
	next        scanCursor
}

func (w databaseWalk) scan(args []string) (resp.Reply, error) {
	asked, err := command.ParseScan(args)
	if err != nil {
		return resp.Reply{}, err
	}
	if t := w.within; t != nil {
		asked.Count = max(asked.Count, min(t.scans*scanGrowth, pageRecordsMax))
		t.scans++
	}
	lastKeyset := scanCursor(w.store.member.State().Ring.Partitions())<<32 - 1
	s := keyScan{
		ScanArgs:  asked,
		began:     clock.Now(),
		cellShift: bits.Len64(uint64(lastKeyset)) - cellBits,
		last:      scanCursor(asked.Cursor),
		end:       steps,
		left:      asked.Count,
	}
	if inner := s.last - innerFlag; inner < innerFlag {
		s.last = inner / steps << s.cellShift
		s.begin = uint32(inner % steps)
	}
	err = w.from(s.last, min(s.left, pageRecordsMax)+1, s.visit)
	if s.end < steps {
		s.stopInCell()
	}
	return resp.Array(resp.Bulk(strconv.FormatUint(uint64(s.next), 10)), resp.Bulks(s.names)), cmp.Or(err, s.Err())
}

func (s *keyScan) isFull() bool { return s.bytes > scanBytesMax || time.Since(s.began) > scanWithin }

func (s *keyScan) visit(at scanCursor, g *listedKeyset) bool {
	switch isInCell := at>>s.cellShift == s.last>>s.cellShift; {
	case s.end < steps && !isInCell:
		return false
	case s.end < steps:
		// The scan will stop inside an earlier keyset, but g shares that keyset's cursor prefix and
		// must advance with it. Give g a fresh COUNT, or a large g would hold each SCAN to one key.
		s.left = s.Count
	case !isInCell:
		s.begin, s.stepsInCell = 0, s.stepsInCell[:0]
	}
	mayStopHere := at != s.last && s.begin == 0 && s.end == steps
	hasEnough := mayStopHere && s.left <= 0 && g.hasKeys()
	if hasEnough || (mayStopHere && s.isFull()) {
		s.next = at
		return false
	}
	s.last = at
	s.take(g)
	return s.Err() == nil
}

// take adds the keys of g to the result. If there are too many, it sets s.end to the hash prefix at
// which the next SCAN must resume.
func (s *keyScan) take(g *listedKeyset) {
	const shift = 32 - stepBits
	last := uint32(steps)
	for hash, e := range g.from(s.begin << shift) {
		step := hash >> shift
		if step > last && g.keyset.HasShelf() && (s.left <= 0 || s.isFull()) {
			s.end = min(s.end, step)
		}
		if step >= s.end || s.Err() != nil {
			return
		}
		last = step
		s.left--
		if s.Accepts(e.Name, e.Type()) {
			s.names = append(s.names, strings.Clone(e.Name))
			s.stepsInCell = append(s.stepsInCell, step)
			s.bytes += resp.ReplyOverhead + len(e.Name)
		}
	}
}

// stopInCell ends the scan in the middle of a large keyset. It drops the collected keys whose hash
// prefix is s.end or higher, and sets the cursor to resume there.
func (s *keyScan) stopInCell() {
	before := len(s.names) - len(s.stepsInCell)
	names := s.names[:before]
	for i, step := range s.stepsInCell {
		if step < s.end {
			names = append(names, s.names[before+i])
		}
	}
	s.names = names
	s.next = innerFlag | s.last>>s.cellShift<<stepBits | scanCursor(s.end)
}
