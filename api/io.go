package api

import ringdv1 "github.com/ringd/ringd/api/ringd/v1"

// IO says in which ways a member uses its disk and the network. A way is zero if the member does not do that at all.
type IO struct{ Syncs, Sockets, Transport Way }

// Way is how a member does one thing. Reason says why it does not use the fastest way, and is empty if it does.
type Way struct{ Name, Reason string }

// ioTo returns nil as long as nothing is known.
func ioTo(io IO) *ringdv1.IO {
	if io == (IO{}) {
		return nil
	}
	return &ringdv1.IO{Syncs: wayTo(io.Syncs), Sockets: wayTo(io.Sockets), Transport: wayTo(io.Transport)}
}

func wayTo(w Way) *ringdv1.IO_Way {
	if w == (Way{}) {
		return nil
	}
	return &ringdv1.IO_Way{Name: w.Name, Reason: w.Reason}
}
