package wire

import (
	"fmt"
	"slices"

	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

func rangesOfScan(m replica.MemberScan) replica.Ranges {
	return replica.Ranges{Range: m.Range, Partitions: m.Partitions}
}

func checkMemberScan(m replica.MemberScan) error {
	if m.VersionsOnly < 0 || m.VersionsOnly > len(m.Partitions) {
		return fmt.Errorf("a scan of %d partitions asks for the versions of %d", len(m.Partitions), m.VersionsOnly)
	}
	return checkKeyRanges(rangesOfScan(m))
}

func sizeOfMemberScan(m replica.MemberScan) int {
	return 5*fieldBytes + sizeOfKeyRanges(rangesOfScan(m))
}

func packMemberScan(m replica.MemberScan) (*peerpb.MemberScan, error) {
	ranges, err := packKeyRanges(rangesOfScan(m))
	return &peerpb.MemberScan{
		Ranges:       ranges,
		VersionsOnly: uint32(m.VersionsOnly),
		ExpiredBy:    m.ExpiredBy,
	}, err
}

func unpackMemberScan(m *peerpb.MemberScan) (replica.MemberScan, error) {
	ranges, err := unpackKeyRanges(m.GetRanges())
	return replica.MemberScan{
		Range:        ranges.Range,
		Partitions:   ranges.Partitions,
		VersionsOnly: int(m.GetVersionsOnly()),
		ExpiredBy:    m.GetExpiredBy(),
	}, err
}

// scanEntryBytes bounds the tags, lengths and numbers of a peerpb.ScanEntry.
const scanEntryBytes = 36

func sizeOfMemberPage(m replica.MemberPage) int {
	n := nameBytes + len(m.Through)
	for _, e := range m.Entries {
		n += scanEntryBytes + len(e.Name) + len(e.Object)
	}
	for _, refusal := range m.Refused {
		n += 3*nameBytes + sizeOfFailure(replica.Failure{Err: refusal.Err})
	}
	return n
}

func packMemberPage(m replica.MemberPage) (*peerpb.MemberPage, error) {
	out := &peerpb.MemberPage{Through: []byte(m.Through), Entries: make([]*peerpb.ScanEntry, len(m.Entries))}
	for i, e := range m.Entries {
		out.Entries[i] = &peerpb.ScanEntry{
			Name:      []byte(e.Name),
			Partition: uint32(e.Partition),
			State:     uint32(e.State),
			Version:   e.Version,
			Object:    e.Object,
		}
	}
	for _, refusal := range m.Refused {
		failure, err := packFailure(replica.Failure{Err: refusal.Err})
		if err != nil {
			return nil, err
		}
		out.Refused = append(out.Refused, &peerpb.ScanRefusal{Partition: uint32(refusal.Partition), Failure: failure})
	}
	return out, nil
}

func unpackMemberPage(m *peerpb.MemberPage) (replica.MemberPage, error) {
	out := replica.MemberPage{Through: string(m.GetThrough())}
	out.Entries = slices.Grow(out.Entries, len(m.GetEntries()))
	for _, e := range m.GetEntries() {
		if e.GetState() > uint32(replica.ScanUnsure) {
			return out, fmt.Errorf("%w: unknown state %d in a scan's page", ErrMalformed, e.GetState())
		}
		out.Entries = append(out.Entries, replica.ScanEntry{
			Name:      string(e.GetName()),
			Partition: ring.PartitionID(e.GetPartition()),
			State:     replica.ScanState(e.GetState()),
			Version:   e.GetVersion(),
			Object:    e.GetObject(),
		})
	}
	for _, refusal := range m.GetRefused() {
		failure, err := unpackFailure(refusal.GetFailure())
		if err != nil {
			return out, err
		}
		id := ring.PartitionID(refusal.GetPartition())
		out.Refused = append(out.Refused, replica.ScanRefusal{Partition: id, Err: failure.Err})
	}
	return out, nil
}
