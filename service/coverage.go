package service

import (
	"context"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/feature/entity"
)

// Coverage is a method that is called in every partition, and whose results are merged into one.
type Coverage[A, R any] struct {
	service, name string
	merge         func(a, b R) R
}

// HandleAll adds a method that runs in every partition to the service s, and returns it. The
// handler computes the result for one partition. The function merge runs at the caller and combines
// two results, which may come in any order.
func HandleAll[S, A, R any](
	s *Service[S],
	name string,
	handler func(ctx context.Context, p *Partition[S], arg A) (R, error),
	merge func(a, b R) R,
) Coverage[A, R] {
	s.checkNew(name)
	s.def.PartitionMethods[name] = func(ctx context.Context, p *entity.Partition, body []byte) ([]byte, error) {
		return callWithJSON(body, func(arg A) (R, error) { return handler(ctx, &Partition[S]{p}, arg) })
	}
	return Coverage[A, R]{s.def.Name, name, merge}
}

// Call calls the method in every partition, and returns the merged results. If partitions fail, it
// returns the merged results of the others, and a [*client.PartialError] that names the missing
// ones. No partition counts twice.
func (m Coverage[A, R]) Call(ctx context.Context, c *client.Client, arg A) (merged R, err error) {
	body, err := encodeArgument(m.name, arg)
	if err != nil {
		return merged, err
	}
	isFirst := true
	err = c.Service(m.service).CallAll(ctx, m.name, body, func(_ int, body []byte) error {
		result, err := decodeResult[R](m.name, body)
		if err != nil {
			return err
		}
		if !isFirst {
			result = m.merge(merged, result)
		}
		merged, isFirst = result, false
		return nil
	})
	return merged, err
}

// Partition gives a handler registered with [HandleAll] access to the entities of one partition.
type Partition[S any] struct{ p *entity.Partition }

// ID returns the number of the partition.
func (p *Partition[S]) ID() int { return int(p.p.ID) }

// User returns the name of the account that has made the call: see [Entity.User].
func (p *Partition[S]) User() string { return p.p.Caller.User }

// RequestID returns the id of the handler for this partition: see [Entity.RequestID].
func (p *Partition[S]) RequestID() client.RequestID { return p.p.Caller.RequestID() }

// Client returns the client of the member that runs the handler.
func (p *Partition[S]) Client() *client.Client { return p.p.Client() }

// Each calls visit for each entity of the partition that has a state, in the order of their keys.
// It stops at the first error, and returns it. Visit must not change the state. If the states can't
// be read now, and the handler returns that error, the caller's client retries the partition until
// it times out.
//
// Stored states are read from a majority of the owners, without loading their entities. They are
// not a snapshot of one moment. [Strict] states include every call that was answered before, while
// [Merging] states may lack changes that fallbacks still hold. An [InMemory] entity handles no calls
// while it is visited, and a visit does not keep it in memory.
func (p *Partition[S]) Each(ctx context.Context, visit func(key string, state *S) error) error {
	return p.p.Each(ctx, func(key string, state any) error { return visit(key, state.(*S)) })
}
