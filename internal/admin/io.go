package admin

import (
	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/admin/reports"
)

// IO describes the mechanisms that a member uses for disk and network I/O. A field is zero if the
// member does no such I/O.
type IO struct{ Syncs, Sockets, Transport reports.Way }

// ioTo translates io for a client. It returns nil while nothing is known.
func ioTo(io IO) *ringdv1.IO {
	if io == (IO{}) {
		return nil
	}
	return &ringdv1.IO{Syncs: wayTo(io.Syncs), Sockets: wayTo(io.Sockets), Transport: wayTo(io.Transport)}
}

func wayTo(w reports.Way) *ringdv1.IO_Way {
	if w == (reports.Way{}) {
		return nil
	}
	return &ringdv1.IO_Way{Name: w.Name, Reason: w.Reason}
}
