package entity

import "github.com/ringd/ringd/client"

// Caller is what a handler can learn about its call. It is zero in the handler of a timer.
type Caller struct {
	User    string
	Request client.RequestID
}

func (t *queuedCall) caller() Caller {
	id := t.Request
	if id.IsInSeries() {
		// A handler may use the id for requests of its own, in any order. So take it out of its series,
		// in which a later id would make keys and entities refuse it.
		id[len(id)-1]++
	}
	return Caller{User: t.User, Request: client.RequestID(id)}
}
