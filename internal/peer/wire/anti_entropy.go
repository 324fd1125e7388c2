package wire

import (
	"errors"
	"fmt"

	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/replica"
)

func packStatus(replica.Status) (*peerpb.BeginSession, error) {
	return &peerpb.BeginSession{StatusOnly: true}, nil
}

func packBeginSession(replica.BeginSession) (*peerpb.BeginSession, error) {
	return new(peerpb.BeginSession), nil
}

func unpackBeginSession(m *peerpb.BeginSession) (replica.Message, error) {
	if m.GetStatusOnly() {
		return replica.Status{}, nil
	}
	return replica.BeginSession{}, nil
}

func checkStatusAnswer(m replica.StatusAnswer) error {
	var known [classMax + 1]bool
	for _, r := range m.Roots {
		if err := checkClass(r.Class); err != nil {
			return err
		}
		if known[r.Class] {
			return fmt.Errorf("duplicate Merkle tree root for replication class %d", r.Class)
		}
		known[r.Class] = true
	}
	return firstError(checkClass(m.Cursor.Class), checkParts(len(m.Keys)))
}

func sizeOfStatusAnswer(m replica.StatusAnswer) int {
	keyLog := (2+len(m.Keys))*(fieldBytes+sumBytes) + keysBytes([]replica.Key{m.Cursor.After})
	return entryBytes*len(m.Seen) + (2+sumBytes)*len(m.Roots) + importsBytes(m.Imported) + keyLog
}

func packStatusAnswer(m replica.StatusAnswer) (*peerpb.StatusAnswer, error) {
	seen, err := packVector(m.Seen)
	out := &peerpb.StatusAnswer{
		Seen:        seen,
		Incarnation: m.Incarnation,
		Incomplete:  m.Incomplete,
		ClosedMs:    uint64(m.Closed),
		Imported:    replica.AppendImports(nil, m.Imported),
	}
	out.HasKeyLog = m.HasKeyLog
	out.Keys = m.Keys
	out.Changes = m.Changes
	out.CursorClass = uint32(m.Cursor.Class)
	out.CursorAfter = packCursor(m.Cursor.After != replica.Key{}, m.Cursor.After)
	for _, r := range m.Roots {
		out.Classes = append(out.Classes, uint32(r.Class))
		out.Hashes = append(out.Hashes, r.Hash)
	}
	return out, err
}

func unpackStatusAnswer(a *peerpb.StatusAnswer) (replica.Message, error) {
	classes, hashes := a.GetClasses(), a.GetHashes()
	if len(classes) != len(hashes) || len(classes) > classMax+1 {
		return nil, fmt.Errorf("%w: invalid StatusAnswer message: it has %d Merkle trees and %d root hashes",
			ErrMalformed, len(classes), len(hashes))
	}
	out := replica.StatusAnswer{
		Incarnation: a.GetIncarnation(),
		Incomplete:  a.GetIncomplete(),
		HasKeyLog:   a.GetHasKeyLog(),
		Keys:        a.GetKeys(),
		Changes:     a.GetChanges(),
	}
	out.Cursor.Class = int(a.GetCursorClass())
	var err error
	_, out.Cursor.After, err = unpackCursor(a.GetCursorAfter())
	if err != nil {
		return nil, err
	}
	out.Closed, err = unpackTime(a.GetClosedMs())
	if err != nil {
		return nil, err
	}
	for i, class := range classes {
		out.Roots = append(out.Roots, replica.Root{Class: int(class), Hash: hashes[i]})
	}
	out.Imported, err = unpackImports(a.GetImported())
	if err != nil {
		return nil, err
	}
	out.Seen, err = unpackVector(a.GetSeen())
	return out, err
}

func checkAddSeen(m replica.AddSeen) error {
	if m.From.IsZero() {
		return errors.New("invalid AddSeen message: it has no sender")
	}
	return nil
}

func sizeOfAddSeen(m replica.AddSeen) int { return entryBytes*len(m.Seen) + importsBytes(m.Imported) }

func packAddSeen(m replica.AddSeen) (*peerpb.AddSeen, error) {
	seen, err := packVector(m.Seen)
	return &peerpb.AddSeen{
		From:        m.From[:],
		Incarnation: m.Incarnation,
		Seen:        seen,
		Complete:    m.Complete,
		ClosedMs:    uint64(m.Closed),
		Imported:    replica.AppendImports(nil, m.Imported),
	}, err
}

func unpackAddSeen(a *peerpb.AddSeen) (replica.Message, error) {
	out := replica.AddSeen{Incarnation: a.GetIncarnation(), Complete: a.GetComplete()}
	if n := copy(out.From[:], a.GetFrom()); n != len(out.From) || n != len(a.GetFrom()) {
		return nil, fmt.Errorf("%w: invalid AddSeen message: the sender's id has %d bytes",
			ErrMalformed, len(a.GetFrom()))
	}
	var err error
	out.Closed, err = unpackTime(a.GetClosedMs())
	if err != nil {
		return nil, err
	}
	out.Imported, err = unpackImports(a.GetImported())
	if err != nil {
		return nil, err
	}
	out.Seen, err = unpackVector(a.GetSeen())
	return out, err
}
