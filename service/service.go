package service

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/ringd/ringd/internal/feature/entity"
	"github.com/ringd/ringd/internal/format/jsonscan"
)

// Service is a service whose entities have a state of type S. Add its handlers before a member
// starts with it. Several members of one process may share it.
type Service[S any] struct {
	def entity.Definition
}

// Options are the settings of a service. A field that is zero has its default. The limits apply to
// each member separately.
type Options struct {
	// BucketType is the bucket type that stores the states, in the bucket with the service's name.
	// If it does not exist, it is created with the cluster's defaults. The default is "services"
	// for Strict, and "service-maps" for Merging.
	BucketType string
	// Timeout bounds one call from when the entity begins to run it, whatever the caller's deadline
	// is. The default is 30 s.
	Timeout time.Duration
	// IdleAfter is how long an entity stays in memory without a call. The default is 5 minutes.
	IdleAfter time.Duration
	// OnceWindow is how long an entity remembers an exactly-once call or a resent one. It is at least
	// a minute. The default of 5 minutes is far longer than it takes for an entity to come back at
	// another member.
	OnceWindow time.Duration
	// QueueMax bounds the calls that wait for one entity. The default is 256, about a second's work.
	QueueMax int
	// CallsMax limits the service's queued and running calls. Timers may use three quarters of it. The
	// default is 4,096.
	CallsMax int
	// EntitiesMax bounds the entities in memory. At the limit, the least recently used entity is
	// unloaded. The default is 100,000, which is some 50 MB with small states.
	EntitiesMax int
	// SendsMessages lets the handlers of a Strict service use [Message.Send]. Members then keep a timer
	// index for the service, to find undelivered messages after a crash.
	SendsMessages bool
}

// Strict returns a service whose states are kept in a strict bucket type. If there are two copies
// of an entity, only one of them can store a change. The other one loads the new state and repeats
// its call. So calls take effect in one order, and need a majority of the key's owners.
//
// The exported fields of S are stored, and stored fields that S lacks are kept. A handler may run more
// than once for one call; only the last run counts.
func Strict[S any](name string, o Options) *Service[S] {
	o.BucketType = cmp.Or(o.BucketType, entity.StrictType)
	s := define[S](name, entity.Strict, o)
	if t := reflect.TypeFor[S](); hidesAllFields(t) {
		s.def.Mistake = fmt.Errorf("the service's state type %v has no exported field, so nothing would be stored", t)
	}
	return s
}

// hidesAllFields reports whether t is a struct that has fields, none of which encoding/json would encode.
func hidesAllFields(t reflect.Type) bool {
	if t.Kind() != reflect.Struct || t.NumField() == 0 || jsonscan.EncodesItself(t) {
		return false
	}
	return !slices.ContainsFunc(reflect.VisibleFields(t), reflect.StructField.IsExported)
}

// Merging returns a service whose states are maps of counters, sets, registers and flags. If there
// are two copies of an entity, both keep running, and their changes merge. It has no timers, and
// can't recognise a retry, so a call whose outcome is unknown is not sent again.
//
// A change needs as many members as the bucket type's w, two by default. So a single isolated
// member can't make changes.
func Merging(name string, o Options) *Service[Map] {
	o.BucketType = cmp.Or(o.BucketType, entity.MergingType)
	s := define[Map](name, entity.Merging, o)
	s.def.MapOf = func(state any) *entity.MapState { return &state.(*Map).state }
	return s
}

// InMemory returns a service whose states are not stored. A state is lost when its entity is
// unloaded or moves to another member, and two copies know nothing of each other. Use it for
// caches, and with struct{} for work that has no state.
func InMemory[S any](name string, o Options) *Service[S] { return define[S](name, entity.InMemory, o) }

func define[S any](name string, kind entity.Kind, o Options) *Service[S] {
	return &Service[S]{entity.Definition{
		Name: name, Kind: kind, BucketType: o.BucketType, SendsMessages: o.SendsMessages,
		Limits: entity.Limits{
			Timeout:     cmp.Or(o.Timeout, 30*time.Second),
			IdleAfter:   cmp.Or(o.IdleAfter, 5*time.Minute),
			OnceWindow:  cmp.Or(o.OnceWindow, 5*time.Minute),
			QueueMax:    cmp.Or(o.QueueMax, 256),
			CallsMax:    cmp.Or(o.CallsMax, 4096),
			EntitiesMax: cmp.Or(o.EntitiesMax, 100_000),
		},
		New: func(h *entity.Handle) (typed, state any) {
			e := &Entity[S]{handle: h}
			return e, &e.State
		},
		Methods:          make(map[string]func(context.Context, any, []byte) ([]byte, error)),
		Messages:         make(map[string]func(context.Context, any, entity.Envelope, []byte) error),
		PartitionMethods: make(map[string]func(context.Context, *entity.Partition, []byte) ([]byte, error)),
	}}
}

// Name returns the name of the service.
func (s *Service[S]) Name() string { return s.def.Name }

// Definition returns a snapshot of the service's definition. It is meant for use by package ringd.
func (s *Service[S]) Definition() *entity.Definition {
	def := s.def
	def.Methods = maps.Clone(def.Methods)
	def.PartitionMethods = maps.Clone(def.PartitionMethods)
	def.Messages = maps.Clone(def.Messages)
	return &def
}

// OnTimer sets the handler for the timers of a [Strict] service. The handler receives the name of
// the timer that fired, which has already been removed. If it returns an error, its changes are
// discarded, and the timer fires again ten seconds later. A timer that crashes its member is delayed
// more each time.
func (s *Service[S]) OnTimer(handler func(ctx context.Context, e *Entity[S], timer string) error) {
	s.def.OnTimer = func(ctx context.Context, e any, timer string) error { return handler(ctx, e.(*Entity[S]), timer) }
}
