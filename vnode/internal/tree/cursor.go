package tree

import (
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/vnode/internal/records"
)

// Cursor returns the position at which an interrupted anti-entropy scan resumes. A wrong position
// wastes time, but is safe.
func (t *Trees) Cursor() replica.ScanCursor { return t.cursor }

// SaveCursor stores the position at which an interrupted anti-entropy scan resumes. A zero c
// removes the stored position.
//
//	+--------------+------------+----------------------------+----------+
//	| version (1B) | class (1B) | the storage key of c.After | CRC (4B) |
//	+--------------+------------+----------------------------+----------+
func (t *Trees) SaveCursor(c replica.ScanCursor) {
	if c == t.cursor {
		return
	}
	t.cursor = c
	if c == (replica.ScanCursor{}) {
		t.batch.Delete(t.key(cursorRecord))
		return
	}
	record := records.AppendDataKey([]byte{records.Version, byte(c.Class)}, t.batch.ID, c.After)
	t.batch.Set(t.key(cursorRecord), records.Seal(record))
}

// LoadCursor loads what SaveCursor has stored. It ignores a record that can't be used.
func (t *Trees) LoadCursor() error {
	record, _, err := t.batch.Lookup(t.key(cursorRecord))
	t.cursor = decodeCursor(record)
	return err
}

func decodeCursor(record []byte) replica.ScanCursor {
	body, err := records.Unseal(record)
	if err != nil || len(body) == 0 {
		return replica.ScanCursor{}
	}
	after, err := records.ParseDataKey(body[1:])
	if err != nil {
		return replica.ScanCursor{}
	}
	return replica.ScanCursor{Class: int(body[0]), After: after}
}
