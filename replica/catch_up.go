package replica

// An anti-entropy session uses the messages in this file to find keys that may differ. Their
// answers prove nothing: only the Merkle trees decide whether two vnodes agree. A vnode supports
// them if its StatusAnswer has HasKeyLog.

// ChangedKeys asks for a page of a vnode's key log, which lists the keys that have changed lately.
// The entries of the log are numbered from 0.
type ChangedKeys struct {
	Class int
	// Known is the range of log entries that the sender has already read. The zero value means the
	// empty range at the end of the log.
	Known LogRange
}

// LogRange is the half-open range [From, To) of entries in a vnode's log of changed keys.
type LogRange struct{ From, To uint64 }

// ChangedKeysAnswer has the key log entries just before and just after the range that the sender
// knows.
type ChangedKeysAnswer struct {
	// Entries lists the changed keys, without versions. A key may appear more than once.
	Entries []Entry
	// Known is the value of ChangedKeys.Known for the next request.
	Known LogRange
	// Done is true if the range in the field Known reaches back to the oldest entry of the log.
	Done bool
}

// ScanVersions asks for the versions of the keys in a class (the keys with the same replica count),
// in key order. A corrupt record has the version 0.
type ScanVersions struct {
	Class int
	// The fields After and UpTo limit the scan to the keys in (After, UpTo]. A zero Key means no bound.
	After, UpTo Key
	// SavesCursor tells the vnode to store the fields Class and After as its StatusAnswer.Cursor, so
	// that the scan can resume. The vnode removes the cursor at the last page.
	SavesCursor bool
	// WithObjects asks for the objects too, so that a rebuild reads them only once.
	WithObjects bool
}

// ScanVersionsAnswer has a page of versions.
type ScanVersionsAnswer struct {
	Entries []Entry
	// UpTo is the inclusive end of the page. It equals ScanVersions.UpTo if the page covers the whole
	// requested range.
	UpTo Key
	// Bytes is how much the vnode has read for the page.
	Bytes int
	// Objects has the encoded object of each entry, or is empty. It is empty unless WithObjects was set, and
	// also if an object of the page is corrupt or has large values.
	Objects [][]byte
}

// ScanCursor is where an unfinished [ScanVersions] scan resumes. The zero value means that there is
// no scan.
type ScanCursor struct {
	Class int
	After Key
}

func (ChangedKeys) message()        {}
func (ChangedKeysAnswer) message()  {}
func (ScanVersions) message()       {}
func (ScanVersionsAnswer) message() {}
