package cut

import (
	"bytes"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/base/sortkey"
	"github.com/ringd/ringd/internal/feature/bulk/extsort"
)

// compactBytesMin is the size from which a keySet removes duplicates. It is below extsort.RunBytes, so that a
// few hot keys need no file.
const compactBytesMin = extsort.RunBytes / 4

// keySet is a set of keys that may be larger than memory. Its owner must drain or close it.
type keySet struct {
	sorter extsort.Sorter
	// compactAt is the size of the sorter at which the set next removes duplicates.
	compactAt int64
}

func newKeySet(space extsort.Space) *keySet {
	return &keySet{sorter: extsort.Sorter{Space: space}, compactAt: compactBytesMin}
}

func (s *keySet) isEmpty() bool { return s.sorter.Size() == 0 }

func (s *keySet) add(k *ringdv1.Key) error {
	if err := s.sorter.Add(appendName(sortkey.Append(nil, []byte(k.BucketType)), k), nil); err != nil {
		return err
	}
	if s.sorter.Size() < s.compactAt {
		return nil
	}
	distinct := extsort.Sorter{Space: s.sorter.Space}
	err := s.drainNames(func(name []byte) error { return distinct.Add(name, nil) })
	s.sorter = distinct
	s.compactAt = max(compactBytesMin, 2*distinct.Size())
	return err
}

// appendName appends the bucket and the name of k, so that the results sort like the keys.
func appendName(dst []byte, k *ringdv1.Key) []byte {
	return sortkey.Append(sortkey.Append(dst, k.Bucket), k.Key)
}

// drain passes each key to visit once, in order, and empties the set.
func (s *keySet) drain(visit func(*ringdv1.Key) error) error {
	return s.drainNames(func(name []byte) (err error) {
		var parts [3][]byte
		name = bytes.Clone(name)
		for i := range parts {
			if parts[i], name, err = sortkey.Cut(name); err != nil {
				return err
			}
		}
		return visit(&ringdv1.Key{BucketType: string(parts[0]), Bucket: parts[1], Key: parts[2]})
	})
}

func (s *keySet) drainNames(visit func(name []byte) error) error {
	var last []byte
	return s.sorter.Drain(func(name, _ []byte) error {
		if bytes.Equal(name, last) {
			return nil
		}
		last = append(last[:0], name...)
		return visit(name)
	})
}

func (s *keySet) close() { s.sorter.Reset() }
