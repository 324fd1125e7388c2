package wire

import (
	"errors"
	"fmt"

	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/replica"
)

func checkHashes(m replica.Hashes) error {
	return firstError(checkClass(m.Class), checkRanges(m.Ranges))
}

func checkRanges(ranges []replica.LeafRange) error {
	for _, r := range ranges {
		if r.From >= r.To || r.To > leavesMax {
			return fmt.Errorf("invalid range of Merkle tree leaves: %d to %d", r.From, r.To)
		}
	}
	return checkParts(len(ranges))
}

func sizeOfHashes(m replica.Hashes) int { return 2 * leafBytes * len(m.Ranges) }

func packHashes(m replica.Hashes) (*peerpb.Hashes, error) {
	out := &peerpb.Hashes{Class: uint32(m.Class), Ranges: make([]uint32, 0, 2*len(m.Ranges))}
	for _, r := range m.Ranges {
		out.Ranges = append(out.Ranges, r.From, r.To)
	}
	return out, nil
}

func unpackHashes(m *peerpb.Hashes) (replica.Hashes, error) {
	ranges, err := unpackRanges(m.GetRanges())
	return replica.Hashes{Class: int(m.GetClass()), Ranges: ranges}, err
}

func unpackRanges(bounds []uint32) ([]replica.LeafRange, error) {
	if len(bounds) == 0 {
		return nil, nil
	}
	n := len(bounds) / 2
	if len(bounds)%2 != 0 || n > partsMax {
		return nil, fmt.Errorf("%w: decoding leaf ranges: the number of bounds, %d, is odd or too large",
			ErrMalformed, len(bounds))
	}
	out := make([]replica.LeafRange, n)
	for i := range out {
		out[i] = replica.LeafRange{From: bounds[2*i], To: bounds[2*i+1]}
	}
	return out, nil
}

func sizeOfHashesAnswer(m replica.HashesAnswer) int { return sumBytes * len(m.Hashes) }

func packHashesAnswer(m replica.HashesAnswer) (*peerpb.HashesAnswer, error) {
	return &peerpb.HashesAnswer{Hashes: m.Hashes}, nil
}

func unpackHashesAnswer(m *peerpb.HashesAnswer) (replica.HashesAnswer, error) {
	return replica.HashesAnswer{Hashes: m.GetHashes()}, nil
}

func checkEntries(m replica.Entries) error {
	if m.Started && len(m.Leaves) == 0 {
		return errors.New("invalid Entries message: it has a cursor to resume a scan, but names no Merkle tree leaves to scan")
	}
	return firstError(checkClass(m.Class), checkLimit(m.Limit), checkLeaves(m.Leaves), checkParts(len(m.Keys)))
}

func checkLeaves(leaves []uint32) error {
	for _, leaf := range leaves {
		if leaf >= leavesMax {
			return fmt.Errorf("leaf %d is outside the Merkle tree", leaf)
		}
	}
	return checkParts(len(leaves))
}

func sizeOfEntries(m replica.Entries) int {
	return keyParts + keyBytes(m.After) + leafBytes*len(m.Leaves) + keysBytes(m.Keys)
}

func packEntries(m replica.Entries) (*peerpb.Entries, error) {
	return &peerpb.Entries{
		Class:  uint32(m.Class),
		Leaves: m.Leaves,
		After:  packCursor(m.Started, m.After),
		Limit:  uint32(m.Limit),
		Quick:  m.Quick,
		Keys:   packKeys(m.Keys),
	}, nil
}

func unpackEntries(m *peerpb.Entries) (replica.Entries, error) {
	started, after, err := unpackCursor(m.GetAfter())
	keys, keysErr := unpackKeys(m.GetKeys())
	return replica.Entries{
		Class:   int(m.GetClass()),
		Leaves:  m.GetLeaves(),
		Started: started,
		After:   after,
		Limit:   int(m.GetLimit()),
		Quick:   m.GetQuick(),
		Keys:    keys,
	}, firstError(err, keysErr)
}

func checkEntriesAnswer(m replica.EntriesAnswer) error {
	return firstError(checkEntryList(m.Entries), checkParts(len(m.Rests)))
}

func sizeOfEntriesAnswer(m replica.EntriesAnswer) int {
	return entryListBytes(m.Entries) + sumBytes*len(m.Rests)
}

func packEntriesAnswer(m replica.EntriesAnswer) (*peerpb.EntriesAnswer, error) {
	out := packEntryList(m.Entries)
	out.More = m.More
	out.Rests = m.Rests
	return out, nil
}

func unpackEntriesAnswer(a *peerpb.EntriesAnswer) (replica.EntriesAnswer, error) {
	entries, err := unpackEntryList(a)
	return replica.EntriesAnswer{Entries: entries, More: a.GetMore(), Rests: a.GetRests()}, err
}

func checkEntryList(entries []replica.Entry) error {
	for i := range entries {
		if entries[i].Leaf >= leavesMax {
			return fmt.Errorf("leaf %d is outside the Merkle tree", entries[i].Leaf)
		}
	}
	return checkParts(len(entries))
}

func entryListBytes(entries []replica.Entry) (n int) {
	for i := range entries {
		n += fieldBytes + keyParts + keyBytes(entries[i].Key) + leafBytes + sumBytes
	}
	return n
}

func packEntryList(entries []replica.Entry) *peerpb.EntriesAnswer {
	n := len(entries)
	out := &peerpb.EntriesAnswer{Leaves: make([]uint32, n), Keys: make([][]byte, n), Versions: make([]uint64, n)}
	for i := range entries {
		e := &entries[i]
		out.Leaves[i] = e.Leaf
		out.Keys[i] = packKey(e.Key)
		out.Versions[i] = e.Version
	}
	return out
}

func unpackEntryList(a *peerpb.EntriesAnswer) ([]replica.Entry, error) {
	leaves, versions := a.GetLeaves(), a.GetVersions()
	keys, err := unpackKeys(a.GetKeys())
	if err != nil {
		return nil, err
	}
	if len(leaves) != len(keys) || len(versions) != len(keys) {
		return nil, fmt.Errorf("%w: decoding entries: the lists differ in length: %d keys, %d leaves, %d versions",
			ErrMalformed, len(keys), len(leaves), len(versions))
	}
	if len(keys) == 0 {
		return nil, nil
	}
	entries := make([]replica.Entry, len(keys))
	for i := range entries {
		entries[i] = replica.Entry{Leaf: leaves[i], Key: keys[i], Version: versions[i]}
	}
	return entries, nil
}
