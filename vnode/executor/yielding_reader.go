package executor

import "github.com/ringd/ringd/storage"

// yieldingReader is the engine as background fetches use it. It calls Config.Yield before each record.
type yieldingReader struct {
	engine storage.Reader
	yield  func()
}

// Get implements storage.Reader.
func (r yieldingReader) Get(key []byte) ([]byte, error) {
	r.yield()
	return r.engine.Get(key)
}

// Scan implements storage.Reader.
func (r yieldingReader) Scan(lower, upper []byte, visit func(key, value []byte) bool) error {
	return r.engine.Scan(lower, upper, func(key, value []byte) bool {
		r.yield()
		return visit(key, value)
	})
}

// Stage implements storage.Stager. It stages nothing if the engine can't.
func (r yieldingReader) Stage(runs ...[]storage.Op) []storage.Table {
	if stager, ok := r.engine.(storage.Stager); ok {
		return stager.Stage(runs...)
	}
	return nil
}
