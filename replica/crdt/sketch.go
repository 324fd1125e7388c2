package crdt

import (
	"errors"
	"fmt"

	"github.com/axiomhq/hyperloglog"

	"github.com/ringd/ringd/replica/causal"
)

// Precisions of a HyperLogLog. It has 2^precision registers of one byte, and a standard error of about
// 1.04/sqrt(registers) (Flajolet et al., AofA 2007).
const (
	PrecisionMin     = 4
	PrecisionMax     = 16
	PrecisionDefault = 14 // 16 KiB at most, 0.8%
)

// ErrPrecision says that two sketches have different precisions.
var ErrPrecision = errors.New("crdt: can't merge a HyperLogLog of another precision")

// Sketch returns the encoding of a HyperLogLog to which the elements were added. Precision is from
// PrecisionMin to PrecisionMax.
func Sketch(precision int, elements [][]byte) ([]byte, error) {
	s, err := hyperloglog.NewSketch(uint8(precision), true)
	if err != nil {
		return nil, err
	}
	for _, e := range elements {
		s.Insert(e)
	}
	return encodeSketch(s)
}

// Cardinality returns an estimate of how many different elements were added to the siblings.
func Cardinality(siblings []causal.Sibling) (uint64, error) {
	s, err := sketchOf(siblings)
	if err != nil {
		return 0, err
	}
	return s.Estimate(), nil
}

func joinSketches(before []causal.Sibling, value []byte) ([]byte, error) {
	s, err := sketchOf(before)
	if err != nil {
		return nil, err
	}
	if err := join(s, value); err != nil {
		return nil, err
	}
	return encodeSketch(s)
}

func sketchOf(siblings []causal.Sibling) (*hyperloglog.Sketch, error) {
	all := new(hyperloglog.Sketch)
	for _, s := range siblings {
		if s.Tombstone {
			continue
		}
		if err := join(all, s.Value); err != nil {
			return nil, fmt.Errorf("merging HyperLogLog sibling %v: %w", s.Dot, err)
		}
	}
	return all, nil
}

func join(all *hyperloglog.Sketch, value []byte) error {
	var s hyperloglog.Sketch
	if err := s.UnmarshalBinary(value); err != nil {
		return fmt.Errorf("%w: %w", causal.ErrMalformed, err)
	}
	if err := all.Merge(&s); errors.Is(err, hyperloglog.ErrorPrecisionMismatch) {
		return ErrPrecision
	} else if err != nil {
		return err
	}
	return nil
}

// encodeSketch encodes s in the binary format of package hyperloglog. It calls Estimate only for its
// side effect of sorting the elements, so that equal sketches have equal encodings.
func encodeSketch(s *hyperloglog.Sketch) ([]byte, error) {
	s.Estimate()
	return s.MarshalBinary()
}
