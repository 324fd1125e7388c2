package wire

import (
	"cmp"
	"fmt"

	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

func checkKeyRanges(m replica.Ranges) error {
	if n := len(m.Partitions); n == 0 || n > ring.PartitionsMax {
		return fmt.Errorf("invalid number of partitions in a range read: %d", n)
	}
	return cmp.Or(checkLimit(m.Range.Limit), checkLimit(m.Range.BytesMax))
}

func sizeOfKeyRanges(m replica.Ranges) int {
	r := &m.Range
	return 3*nameBytes + len(r.Index) + len(r.Type) + len(r.Bucket) + len(r.Keys.From) +
		len(r.Keys.To) + fieldBytes*len(m.Partitions)
}

func packKeyRanges(m replica.Ranges) (*peerpb.Ranges, error) {
	r := &m.Range
	out := &peerpb.Ranges{
		BucketType: []byte(r.Type),
		Bucket:     []byte(r.Bucket),
		From:       []byte(r.Keys.From),
		To:         []byte(r.Keys.To),
		Reverse:    r.Reverse,
		Limit:      uint32(r.Limit),
		BytesMax:   uint32(r.BytesMax),
		Heads:      r.Heads,
		Index:      []byte(r.Index),
		Verified:   r.Verified,
	}
	for _, p := range m.Partitions {
		out.Partitions = append(out.Partitions, uint32(p))
	}
	return out, nil
}

func unpackKeyRanges(m *peerpb.Ranges) (replica.Ranges, error) {
	out := replica.Ranges{Range: replica.Range{
		Type:     string(m.GetBucketType()),
		Bucket:   string(m.GetBucket()),
		Keys:     replica.KeyRange{From: string(m.GetFrom()), To: string(m.GetTo())},
		Reverse:  m.GetReverse(),
		Limit:    int(m.GetLimit()),
		BytesMax: int(m.GetBytesMax()),
		Heads:    m.GetHeads(),
		Index:    string(m.GetIndex()),
		Verified: m.GetVerified(),
	}}
	for _, p := range m.GetPartitions() {
		out.Partitions = append(out.Partitions, ring.PartitionID(p))
	}
	return out, nil
}

func sizeOfKeyRangesAnswer(m replica.RangesAnswer) (n int) {
	for _, a := range m.Answers {
		switch a := a.(type) {
		case replica.PartsAnswer:
			n += 2*nameBytes + sizeOfPartsAnswer(a)
		case replica.Failure:
			n += 2*nameBytes + sizeOfFailure(a)
		}
	}
	return n
}

func packKeyRangesAnswer(m replica.RangesAnswer) (_ *peerpb.RangesAnswer, err error) {
	out := new(peerpb.RangesAnswer)
	for _, a := range m.Answers {
		one := new(peerpb.RangeAnswer)
		switch a := a.(type) {
		case replica.PartsAnswer:
			one.Records, err = packPartsAnswer(a)
		case replica.Failure:
			one.Failure, err = packFailure(a)
		default:
			err = fmt.Errorf("%w: %T is not a valid answer to a range read", ErrUnsendable, a)
		}
		if err != nil {
			return nil, err
		}
		out.Answers = append(out.Answers, one)
	}
	return out, nil
}

func unpackKeyRangesAnswer(m *peerpb.RangesAnswer) (out replica.RangesAnswer, err error) {
	for _, one := range m.GetAnswers() {
		var a replica.Message
		if one.GetRecords() != nil {
			a, err = unpackPartsAnswer(one.GetRecords())
		} else {
			a, err = unpackFailure(one.GetFailure())
		}
		if err != nil {
			return out, err
		}
		out.Answers = append(out.Answers, a)
	}
	return out, nil
}
