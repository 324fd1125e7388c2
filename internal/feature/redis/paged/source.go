package paged

// A PageID identifies a page within a Store. IDs are never reused.
type PageID struct {
	// Writer is a random number that identifies the write attempt that created the page.
	Writer uint64
	Serial uint32
}

// A Source loads pages. Sources are compared with ==.
type Source interface {
	// Load fetches the page with the given id, and decodes it with [DecodePage].
	Load(PageID) (*Page, error)
}

// MeteredSource is a Source that accounts for the memory of the pages that iterators read. A caller
// that retains an item keeps the item's whole page in memory.
type MeteredSource interface {
	// Count is called before an iterator yields the items of a page. It is not called for lookups of
	// single items, which return copies.
	Count(PageID, *Page) error
}

// unmeteredSource wraps a Source to hide its Count method, so that its pages are exempt from memory
// accounting.
type unmeteredSource struct{ Source }

// A Store is a Source to which pages can be added.
type Store interface {
	Source
	// Add assigns an id to an encoded page, and starts writing it in the background. A root that
	// references the page must not be stored until that write has finished.
	Add(stored []byte) (PageID, error)
}

// A pageFailure is the panic value of a method that can't load or add a page.
type pageFailure struct{ err error }

func check(err error) {
	if err != nil {
		panic(pageFailure{err})
	}
}

// Catch recovers from the panic that this package raises when a page can't be loaded or added, and
// stores the cause in *err. It must be called with defer.
func Catch(err *error) {
	switch r := recover().(type) {
	case nil:
	case pageFailure:
		*err = r.err
	default:
		panic(r)
	}
}
