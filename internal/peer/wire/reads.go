package wire

import (
	"fmt"

	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/ring"
)

func checkReads(m replica.Reads) error {
	if n := len(m.Keys); n == 0 || n > replica.ReadsKeysMax || m.BytesMax == 0 {
		return fmt.Errorf("invalid batch read: the number of keys (%d) is 0 or too high, or the byte limit (%d) is 0", n, m.BytesMax)
	}
	return firstError(checkClass(m.Class), checkLimit(m.BytesMax))
}

func sizeOfReads(m replica.Reads) (n int) {
	for i := range m.Keys {
		n += 2*fieldBytes + keyParts + keyBytes(m.Keys[i].Key)
	}
	return n
}

func packReads(m replica.Reads) (*peerpb.Reads, error) {
	n := len(m.Keys)
	out := &peerpb.Reads{
		Class:      uint32(m.Class),
		BytesMax:   uint32(m.BytesMax),
		Partitions: make([]uint32, n),
		Keys:       make([][]byte, n),
		Full:       make([]bool, n),
	}
	buf := make([]byte, 0, sizeOfReads(m))
	for i, k := range m.Keys {
		buf = appendKey(buf[len(buf):], k.Key)
		out.Partitions[i] = uint32(k.Partition)
		out.Keys[i] = buf
		out.Full[i] = k.Full
	}
	return out, nil
}

func unpackReads(m *peerpb.Reads) (out replica.Reads, err error) {
	n := len(m.GetKeys())
	if n > replica.ReadsKeysMax || len(m.GetPartitions()) != n || len(m.GetFull()) != n {
		return out, fmt.Errorf("%w: invalid Reads message: its lists are too long, or differ in length", ErrMalformed)
	}
	out = replica.Reads{Class: int(m.GetClass()), BytesMax: int(m.GetBytesMax()), Keys: make([]replica.KeyRead, n)}
	for i := 0; i < n && err == nil; i++ {
		k := &out.Keys[i]
		k.Partition = ring.PartitionID(m.Partitions[i])
		k.Full = m.Full[i]
		k.Key, err = unpackKey(m.Keys[i])
	}
	return out, err
}

// reportBytes is an upper bound for the encoded size of a replica.KeyReport without its object.
const reportBytes = 2 + 2*8 + fieldBytes

func sizeOfReadsAnswer(m replica.ReadsAnswer) (n int) {
	for i := range m.Reports {
		n += reportBytes + len(m.Reports[i].Object)
	}
	return n
}

func packReadsAnswer(m replica.ReadsAnswer) (*peerpb.ReadsAnswer, error) {
	n := len(m.Reports)
	out := &peerpb.ReadsAnswer{
		Answered: make([]bool, n),
		Voted:    make([]bool, n),
		Accepted: make([]uint64, n),
		Merged:   make([]uint64, n),
		Objects:  make([][]byte, n),
	}
	for i, r := range m.Reports {
		out.Answered[i] = r.Answered
		out.Voted[i] = r.Voted
		out.Objects[i] = r.Object
		out.Accepted[i] = uint64(r.Accepted)
		out.Merged[i] = uint64(r.Merged)
	}
	return out, nil
}

func unpackReadsAnswer(m *peerpb.ReadsAnswer) (replica.ReadsAnswer, error) {
	n := len(m.GetAnswered())
	if n > replica.ReadsKeysMax || len(m.GetVoted()) != n || len(m.GetAccepted()) != n ||
		len(m.GetMerged()) != n || len(m.GetObjects()) != n {
		return replica.ReadsAnswer{}, fmt.Errorf("%w: invalid ReadsAnswer message: its lists are too long, or differ in length", ErrMalformed)
	}
	reports := make([]replica.KeyReport, n)
	for i := range reports {
		reports[i] = replica.KeyReport{
			Answered: m.Answered[i],
			Voted:    m.Voted[i],
			Accepted: causal.Ballot(m.Accepted[i]),
			Merged:   causal.Ballot(m.Merged[i]),
			Object:   nilIfEmpty(m.Objects[i]),
		}
	}
	return replica.ReadsAnswer{Reports: reports}, nil
}
