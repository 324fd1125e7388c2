package value

import "github.com/ringd/ringd/internal/feature/redis/paged"

const (
	// stringBytesMax is the size above which a string that was written whole, as by SET, is split into
	// pages. It is high because such strings are usually read whole too.
	stringBytesMax = 1 << 20
	// gatheredBytesMax is the size at or below which a paged value is stored inline again. It is well
	// below the threshold for paging, so that values don't flip back and forth.
	gatheredBytesMax = 4 << 10
)

// Settle returns v in the representation in which it should be stored. A value larger than bytesMax
// is split into pages, which are added to store. A paged value that has become much smaller is made
// inline again.
func Settle(v Value, store paged.Store, bytesMax int) Value {
	if _, isWhole := v.(String); isWhole {
		bytesMax = stringBytesMax
	}
	switch isPaged := IsPaged(v); {
	case isPaged && v.Size() <= gatheredBytesMax:
		return Gather(v)
	case isPaged || v.Size() > bytesMax:
		return v.moved(paged.IntoStore{Store: store})
	}
	return v
}

// Gather loads all pages of v, and returns the same value without pages.
func Gather(v Value) Value { return v.moved(paged.IntoMemory{}) }

// PageOut returns v with all its contents moved into pages in store, regardless of its size.
func PageOut(v Value, store paged.Store) Value {
	return v.moved(paged.IntoStore{Store: store, LeavesNoItems: true})
}

// IsPaged reports whether v uses the representation for large values, which keeps data in
// separately stored pages.
func IsPaged(v Value) (isPaged bool) {
	if p, ok := v.(plainEncoder); ok {
		return p.isPaged()
	}
	Visit(v, func(s paged.Seq) { isPaged = isPaged || s.IsPaged() })
	return isPaged
}

// IsIn reports whether all pages of a value, if any, are in source.
func IsIn(v Value, source paged.Source) bool {
	isIn := true
	if IsPaged(v) {
		Visit(v, func(s paged.Seq) { isIn = isIn && s.IsIn(source) })
	}
	return isIn
}

// Held returns the approximate number of bytes of v that are stored inline rather than in pages.
// For a value that is not paged, it equals v.Size().
func Held(v Value) int {
	if !IsPaged(v) {
		return v.Size()
	}
	bytes := headerBytes
	Visit(v, func(s paged.Seq) { bytes += s.Held() })
	return bytes
}

// Pages invokes the callback for each page that v references.
func Pages(v Value, found func(paged.PageID)) {
	if IsPaged(v) {
		Visit(v, func(s paged.Seq) { s.Pages(found) })
	}
}

// Compact returns v, which has to be paged, with the stale pages replaced that c selects.
func Compact(v Value, c paged.Compactor) Value { return v.moved(c) }

// Visit calls visitor for each sequence of v.
func Visit(v Value, visitor paged.Visitor) { v.moved(visitor) }
