package service

import (
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/feature/entity"
)

// Entity is the instance of a service for one key, as passed to a handler. The handler must not use
// the Entity after returning.
type Entity[S any] struct {
	// State is the zero value at first. Change it in place. If the handler returns an error, panics
	// or takes too long, a stored state stays as it was.
	State  S
	handle *entity.Handle
}

// Key returns the key of the entity.
func (e *Entity[S]) Key() string { return e.handle.Key }

// User returns the name of the account that has made the call. It is empty if the cluster requires
// no login, for calls through a member's own client, such as those of other handlers, and in a
// timer's handler. It is also empty if a member of a release before 0.6 has forwarded the call, so
// grant nothing because of an empty name.
func (e *Entity[S]) User() string { return e.handle.Caller.User }

// RequestID returns an id for this call, timer or message at this entity. It stays the same when the
// handler runs again, so use it to make side effects idempotent. No other handler has it, even if its
// call has the same id.
//
// For a timer or a message, the first use stores the id, which costs a write. If that write fails, the
// handler ends there as by [runtime.Goexit], and runs again later.
//
// An id stands for one request, so give each call or write of the handler its own, with
// [client.RequestID.Derive]. If one run of the handler uses an id for two different requests to the
// same key or entity, the second fails with [client.ErrInvalid].
func (e *Entity[S]) RequestID() client.RequestID { return e.handle.RequestID() }

// Client returns the client of the member that runs the entity. Use it to call other entities, or
// to read and write keys. These requests are not rolled back if the handler fails or is
// repeated.
func (e *Entity[S]) Client() *client.Client { return e.handle.Client() }

// Publish sends a message to the subscribers of a topic, after the handler's changes are stored and
// before the call is answered. Nothing is sent if the handler fails, or for a run that is discarded
// and repeated. If a member fails while the changes are being stored, they may take effect without
// the message, even if a repeated call succeeds. An error says that the topic or the message
// exceeds a limit.
func (e *Entity[S]) Publish(topic string, message []byte) error {
	return e.handle.Publish(topic, message)
}

// Now returns the cluster's time of day. If the members' clocks disagree, it returns the latest
// possible time, so successive results may go backwards. Compute timers from Now: [time.Now] is wrong if
// this member's clock is wrong.
func (e *Entity[S]) Now() time.Time { return e.handle.Now() }

// SetTimer schedules a call of the service's [Service.OnTimer] handler at the given time, or later.
// It replaces a timer of the same name. Timers are stored with the state, so they fire even if the
// entity is not in memory, or its member has died. SetTimer panics if the name is not UTF-8.
func (e *Entity[S]) SetTimer(name string, at time.Time) { e.handle.SetTimer(name, at) }

// Timer returns when a timer is due. It reports false if the timer is not set.
func (e *Entity[S]) Timer(name string) (at time.Time, isSet bool) { return e.handle.Timer(name) }

// CancelTimer removes a timer, if it is set.
func (e *Entity[S]) CancelTimer(name string) { e.handle.CancelTimer(name) }

// Delete removes the state and the timers when the handler returns, even if the handler also
// changes them. The next call finds the zero state. To recognise retried calls, a Strict entity
// keeps its key, without a state, for about twice Options.OnceWindow.
func (e *Entity[S]) Delete() { e.handle.Delete() }
