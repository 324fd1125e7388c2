package readset

import (
	"bytes"
	"slices"

	"github.com/ringd/ringd/storage"
)

// scanRange is a range of keys, and the direction in which it is scanned.
type scanRange struct {
	storage.Range
	isReverse bool
}

// start returns the bound at which the scan begins.
func (s scanRange) start() []byte {
	if s.isReverse {
		return s.Upper
	}
	return s.Lower
}

// cut splits s at a key between its bounds, into the part that is scanned first and the rest.
func (s scanRange) cut(at []byte) (first storage.Range, rest scanRange) {
	below := storage.Range{Lower: s.Lower, Upper: at}
	above := storage.Range{Lower: at, Upper: s.Upper}
	if s.isReverse {
		return above, scanRange{below, true}
	}
	return below, scanRange{above, false}
}

// after returns the bound at which the scan goes on after it has yielded key.
func (s scanRange) after(key []byte) []byte {
	if s.isReverse {
		return key
	}
	return storage.Successor(key)
}

// scan scans s in engine. If the engine can't scan backwards, a reverse scan reads the whole range first.
func (s scanRange) scan(engine storage.Reader, yield func(key, value []byte) bool) error {
	if !s.isReverse {
		return engine.Scan(s.Lower, s.Upper, yield)
	}
	if engine, ok := engine.(storage.ReverseScanner); ok {
		return engine.ScanReverse(s.Lower, s.Upper, yield)
	}
	var entries []fetchedKey
	err := engine.Scan(s.Lower, s.Upper, func(key, value []byte) bool {
		entries = append(entries, fetchedKey{key: bytes.Clone(key), value: bytes.Clone(value)})
		return true
	})
	if err != nil {
		return err
	}
	for _, e := range slices.Backward(entries) {
		if !yield(e.key, e.value) {
			break
		}
	}
	return nil
}
