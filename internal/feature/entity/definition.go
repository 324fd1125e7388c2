package entity

import (
	"context"
	"fmt"
	"regexp"
	"time"
	"unicode/utf8"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/format/mailbox"
)

// Kind says where the entities of a service keep their states.
type Kind uint8

// The kinds of service.
const (
	Strict Kind = iota
	Merging
	InMemory
)

// The bucket types that services use unless they name another one. A member creates them when it first needs them.
const (
	StrictType  = "services"
	MergingType = "service-maps"
	timersType  = state.TimersType
)

// Definition describes a service, without the types of its state and its arguments. It does not
// change once a member has started with it.
type Definition struct {
	Name string
	Kind Kind
	// BucketType is the bucket type that stores the entities' states, in a bucket named after the
	// service. It is empty for an InMemory service.
	BucketType string
	Limits     Limits

	// New returns the value that is passed to an entity's handlers, and a pointer to the empty state
	// within it.
	New func(*Handle) (entity, state any)
	// MapOf returns the map within the state of a Merging entity.
	MapOf func(state any) *MapState

	// Methods and PartitionMethods hold the handlers by method name. They return a BadArgumentError if
	// body can't be decoded.
	Methods          map[string]func(ctx context.Context, entity any, body []byte) ([]byte, error)
	PartitionMethods map[string]func(ctx context.Context, p *Partition, body []byte) ([]byte, error)
	// OnTimer is nil if the service has no timers.
	OnTimer func(ctx context.Context, entity any, timer string) error
	// Messages holds the handlers of messages from other entities, by name. SendsMessages is true if the
	// service's own handlers may send some.
	Messages      map[string]func(ctx context.Context, entity any, m Envelope, body []byte) error
	SendsMessages bool
	// Mistake is the first error in the service's definition, such as a duplicate method name, or nil.
	Mistake error
}

func (d *Definition) hasMessages() bool { return d.SendsMessages || len(d.Messages) > 0 }

// hasWakeUps reports whether the service needs a timer index.
func (d *Definition) hasWakeUps() bool { return d.OnTimer != nil || d.hasMessages() }

// Limits are the limits from service.Options, with the defaults filled in.
type Limits struct {
	Timeout, IdleAfter, OnceWindow  time.Duration
	QueueMax, CallsMax, EntitiesMax int
}

// BadArgumentError is the error of a method whose argument can't be decoded.
type BadArgumentError struct{ error }

// NewBadArgument returns a BadArgumentError for the decoder's error.
func NewBadArgument(err error) error { return BadArgumentError{err} }

var nameForm = regexp.MustCompile(`^[A-Za-z0-9_.-]{1,64}$`)

// Validate returns an error that says what is wrong with d.
func (d *Definition) Validate() error {
	if err := d.validate(); err != nil {
		return fmt.Errorf("service %q: %w", d.Name, err)
	}
	return nil
}

func (d *Definition) validate() error {
	const form = "use 1 to 64 letters, digits, '-', '_' and '.'"
	switch l := d.Limits; {
	case d.Mistake != nil:
		return d.Mistake
	case !nameForm.MatchString(d.Name):
		return fmt.Errorf("invalid service name: %s", form)
	case d.Kind == InMemory && d.BucketType != "":
		return fmt.Errorf("BucketType is %q, but the service keeps its states only in memory", d.BucketType)
	case d.Kind != InMemory && !nameForm.MatchString(d.BucketType):
		return fmt.Errorf("BucketType is %q: %s", d.BucketType, form)
	case len(d.Methods)+len(d.PartitionMethods)+len(d.Messages) == 0:
		return fmt.Errorf("the service has no methods: add them with service.Handle before the member starts")
	case d.OnTimer != nil && d.Kind != Strict:
		return fmt.Errorf("timers need a strict state, but this service has a timer handler and is not strict: define the service with service.Strict")
	case d.hasMessages() && d.Kind != Strict:
		return fmt.Errorf("messages need a strict state: define the service with service.Strict")
	case l.Timeout < 0 || l.IdleAfter < 0 || l.QueueMax < 0 || l.CallsMax < 0 || l.EntitiesMax < 0:
		return fmt.Errorf("an option is negative: %+v", l)
	case l.OnceWindow < clockSkewMax:
		return fmt.Errorf("OnceWindow is %v: use at least %v", l.OnceWindow, clockSkewMax)
	}
	for name := range d.Messages {
		if !nameForm.MatchString(name) {
			return fmt.Errorf("invalid message name %q: %s", name, form)
		}
	}
	return nil
}

// Handle is the part of an entity that handlers can reach, besides its state.
type Handle struct {
	Key    string
	Caller Caller
	runner *serviceRunner
	// timers maps each timer's name to its due time in Unix milliseconds. It includes the running
	// handler's changes.
	timers    map[string]int64
	isDeleted bool
	published publications
	// undelivered is the entity's outbox before the running handler, and sent has that handler's messages.
	undelivered, sent mailbox.Outbox
	// unsent is the error of the first message that the running handler could not send.
	unsent error
	// storedID implements RequestID in the handler of a timer or a message. Otherwise it is nil.
	storedID func() client.RequestID
}

// Client returns the client of the member that runs the entity.
func (h *Handle) Client() *client.Client { return h.runner.host.client }

// Now returns the latest time that it may be now, allowing for the uncertainty of the members'
// clocks. So a timer computed from it never fires early.
func (h *Handle) Now() time.Time { return h.runner.host.time().Latest }

// timerMax is the latest time of a timer. Programs write "never" as a time whose milliseconds overflow.
var timerMax = time.Date(9999, time.January, 1, 0, 0, 0, 0, time.UTC)

// SetTimer sets a timer. It panics if the service has no handler for timers, or if the record can't
// hold the name.
func (h *Handle) SetTimer(name string, at time.Time) {
	if h.runner.def.OnTimer == nil {
		panic("SetTimer: the service has no handler for timers: add one with OnTimer")
	}
	if !utf8.ValidString(name) {
		panic("SetTimer: the name is not UTF-8: encode a binary name, for example in hex")
	}
	if at.After(timerMax) {
		at = timerMax
	}
	if h.timers == nil {
		h.timers = make(map[string]int64)
	}
	h.timers[name] = max(at.Add(time.Millisecond-1).UnixMilli(), 1) // rounded up, so that it never fires early
}

// Timer returns when a timer is due. It reports false if the timer is not set.
func (h *Handle) Timer(name string) (time.Time, bool) {
	if at, ok := h.timers[name]; ok {
		return time.UnixMilli(at), true
	}
	return time.Time{}, false
}

// CancelTimer removes a timer, if it is set.
func (h *Handle) CancelTimer(name string) { delete(h.timers, name) }

// Delete removes the entity's state and timers when the handler has returned.
func (h *Handle) Delete() { h.isDeleted = true }
