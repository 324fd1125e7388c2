// Package progress shows how far a long operation has come. On a terminal it draws bars. Otherwise
// it writes a line now and then.
package progress

import (
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/internal/base/bytesize"
)

// Meter counts keys and shows the progress. Goroutines may share it. A nil Meter shows nothing. Its
// owner has to call Close.
type Meter struct {
	done, failed, bytes atomic.Int64

	verb  string
	began time.Time
	shown *Display
}

// New returns a Meter that writes to w. The verb, such as "imported", labels the count of keys. The
// position function returns the work done and the total, which is 0 while unknown.
func New(w io.Writer, terminal bool, verb string, position func() (now, total int64)) *Meter {
	m := &Meter{verb: verb, began: time.Now()}
	m.shown = Show(w, terminal, m.text, position)
	return m
}

// Done adds to the counts of completed keys and of their value bytes.
func (m *Meter) Done(keys, bytes int64) {
	if m != nil {
		m.done.Add(keys)
		m.bytes.Add(bytes)
	}
}

// Failed counts keys that failed.
func (m *Meter) Failed(keys int64) {
	if m != nil {
		m.failed.Add(keys)
	}
}

// Close removes the bar. After it, the meter writes nothing.
func (m *Meter) Close() {
	if m != nil {
		m.shown.Close()
	}
}

// text formats the current counts and the rate.
func (m *Meter) text() string {
	done, seconds := m.done.Load(), time.Since(m.began).Seconds()
	s := fmt.Sprintf("%s %d keys (%s), %.0f/s", m.verb, done, Bytes(m.bytes.Load()), float64(done)/max(seconds, 0.001))
	if failed := m.failed.Load(); failed > 0 {
		s += fmt.Sprintf(", %d failed", failed)
	}
	return s
}

// Bytes formats a size with decimal units, as in "40.8 MB".
func Bytes(n int64) string { return bytesize.Decimal(n) }
