package listing

import (
	"context"
	"encoding/binary"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/feature/ordered"
	"github.com/ringd/ringd/internal/format/term"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/replica"
)

// matchesPerRound is about how many matches a count asks for at a time.
const matchesPerRound = 8000

// matchCounter counts the matches of an index query. It splits the query's condition into parts,
// and counts one part at a time.
//
// The client's cursor encodes the count so far and the index of the condition's current part (eight
// bytes each), followed by a listing cursor.
type matchCounter struct {
	*rangeScan
	parts         []term.Union
	matches, part uint64
	// at is the position within the current part of the condition. If at.started is set, the partitions
	// are being counted one at a time. Only releases before 0.6 begin such a count.
	at cursor
}

// CountMatches counts the matches of an index query. If time runs out, it returns a cursor.
func (s *Service) CountMatches(
	ctx context.Context, r *ringdv1.CountMatchesRequest,
) (*ringdv1.CountMatchesResponse, error) {
	scan, err := s.queryFrom(ctx, r)
	if err != nil {
		return nil, err
	}
	n := matchCounter{rangeScan: scan, parts: scan.query.Where.Split()}
	if err := n.resume(r.Cursor); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, scan.options.Timeout)
	defer cancel()
	for {
		switch err := n.advance(ctx); {
		case err != nil:
			return nil, scan.explainFailure(ctx, err)
		case n.part == uint64(len(n.parts)):
			out := &ringdv1.CountMatchesResponse{Matches: &n.matches}
			if n.matches == 0 {
				out.Notes = append(notesOnTerms(r.Terms), scan.notes(ctx)...)
			}
			return out, nil
		case scan.isOverdue():
			head := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, n.matches), n.part)
			return &ringdv1.CountMatchesResponse{Cursor: n.at.append(head)}, nil
		}
	}
}

// resume restores the count from a cursor, which may be empty.
func (n *matchCounter) resume(encoded []byte) (err error) {
	const head = 16
	if len(encoded) > head {
		n.matches = binary.BigEndian.Uint64(encoded)
		n.part = binary.BigEndian.Uint64(encoded[8:])
		encoded = encoded[head:]
	}
	n.at, err = n.cursor("count matches", encoded)
	if err == nil && n.part >= uint64(len(n.parts)) {
		return replica.Invalid("cursor", "is malformed: use a cursor returned by an earlier count")
	}
	return err
}

// advance continues counting the current part of the condition, until the queried partitions are
// exhausted or the time for this page is up.
func (n *matchCounter) advance(ctx context.Context) error {
	q, partitions := n.query, n.partitions
	q.Where = n.parts[n.part]
	if n.at.started {
		partitions = partitions[n.at.partition:][:1]
	}
	for l := ordered.NewListing(q, partitions, n.at.after); !l.IsDone(); {
		found, err := n.step(ctx, l, matchesPerRound, checks.PageBytes)
		if err != nil {
			return err
		}
		n.matches += uint64(len(found))
		n.at.after = l.Position()
		if !l.IsDone() && n.isOverdue() {
			return nil
		}
	}
	n.at.after = ""
	if n.at.started && int(n.at.partition)+1 < len(n.partitions) {
		n.at.partition++
	} else {
		n.part++
		n.at.partition = 0
		n.at.started = false
	}
	return nil
}
