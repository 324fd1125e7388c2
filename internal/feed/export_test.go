package feed

// NewFakeBackend returns a Backend on the fake store of reader_test.go. Change makes n changes in each partition.
func NewFakeBackend() (b Backend, change func(n uint64)) {
	s := newStore()
	return &streamOf{store: s}, s.change
}
