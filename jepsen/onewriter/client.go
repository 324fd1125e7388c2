package onewriter

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/jepsen/onewriter/model"
)

// clientError returns what an error of the Go client says about the outcome.
func clientError(err error) error {
	e, isClients := errors.AsType[*client.Error](err)
	switch {
	case !isClients || e.MaybeApplied || errors.Is(err, client.ErrUnknown):
		return err
	case errors.Is(err, client.ErrPrecondition):
		return errUnmet
	case errors.Is(err, client.ErrNotFound):
		return errNotFound
	case errors.Is(err, client.ErrInvalid):
		return fmt.Errorf("%w: %w", errInvalid, err)
	}
	return fmt.Errorf("%w: %w", errRefused, err)
}

func (q *request) handle() *client.Bucket { return q.client.BucketType(q.typ.name).Bucket(q.name) }

// writeOptions returns the request's delivery, context and if_match as options of the type O.
func writeOptions[O any](q *request) []O {
	var options []client.WriteOption
	switch q.delivery {
	case atMostOnce:
		options = append(options, client.Deliver(client.AtMostOnce))
	case exactlyOnce:
		options = append(options, client.Deliver(client.ExactlyOnce), client.WithRequestID(q.id))
	}
	if q.condition == ifExists {
		options = append(options, client.IfExists())
	} else if q.condition == ifMatch && !q.impliesMatch {
		options = append(options, client.IfMatch(q.context))
	} else if q.context != nil {
		options = append(options, client.Replaces(q.context))
	}
	var typed []O
	for _, o := range options {
		typed = append(typed, any(o).(O))
	}
	return typed
}

// readOptions returns the request's quorum as options of the type O.
func readOptions[O any](q *request) []O {
	if q.quorum == "" {
		return nil
	}
	return []O{any(client.R(map[string]client.Count{"one": 1, "all": client.All}[q.quorum])).(O)}
}

func (q *request) putOptions() []client.PutOption {
	options := writeOptions[client.PutOption](q)
	if q.keepsTTL {
		options = append(options, client.KeepTTL())
	}
	if q.overwrite {
		options = append(options, client.Overwrite())
	}
	if q.condition == ifAbsent {
		options = append(options, client.IfAbsent())
	}
	return append(options, q.ttlOptions()...)
}

func (q *request) ttlOptions() []client.PutOption {
	switch q.ttl {
	case 0:
		return nil
	case model.Never:
		return []client.PutOption{client.WithExpiry(time.Time{})}
	}
	return []client.PutOption{client.WithTTL(q.ttl)}
}

func clientPut(ctx context.Context, q *request) error {
	_, err := q.handle().Put(ctx, q.key.name, []byte(q.value), q.putOptions()...)
	return clientError(err)
}

func clientDelete(ctx context.Context, q *request) error {
	_, err := q.handle().Delete(ctx, q.key.name, writeOptions[client.DeleteOption](q)...)
	return clientError(err)
}

func clientExpire(ctx context.Context, q *request) (err error) {
	if q.ttl == model.Never {
		_, err = q.handle().ExpireAt(ctx, q.key.name, time.Time{})
	} else {
		_, err = q.handle().Expire(ctx, q.key.name, q.ttl)
	}
	return clientError(err)
}

func clientBatchPut(ctx context.Context, q *request) error {
	var batch []client.PutItem
	for key, value := range q.values {
		batch = append(batch, client.PutItem{Key: key, Value: []byte(value)})
	}
	for i, result := range q.handle().BatchPut(ctx, batch) {
		q.failed[batch[i].Key] = clientError(result.Err)
	}
	return nil
}

func clientChange(c model.Change) client.Change {
	fields := fieldsOf(c.Path)
	change := map[model.Verb]client.Change{
		model.Increment: client.Increment(number(c)),
		model.Add:       client.Add(c.Operand),
		model.Remove:    client.Remove(c.Operand),
		model.Assign:    client.Assign([]byte(c.Operand)),
		model.Enable:    client.Enable(c.Operand == "true"),
		model.Observe:   client.Observe(c.Operand),
		model.Clear:     client.Clear(),
	}[c.Verb]
	if last := len(fields) - 1; c.Verb == model.Clear && last >= 0 {
		change, fields = client.ClearField(client.Kind(protoKinds[fieldKinds[fields[last]]]),
			fields[last]), fields[:last]
	}
	for _, name := range slices.Backward(fields) {
		change = client.In(name, change)
	}
	return change
}

func clientUpdate(ctx context.Context, q *request) error {
	var changes []client.Change
	for _, c := range q.changes {
		changes = append(changes, clientChange(c))
	}
	return clientError(q.handle().Update(ctx, q.key.name, changes, writeOptions[client.UpdateOption](q)...))
}

func clientIncrement(ctx context.Context, q *request) error {
	n, err := q.handle().Counter(q.key.name).IncrementAndGet(ctx, number(q.changes[0]),
		writeOptions[client.UpdateOption](q)...)
	q.answer = fmt.Sprint(n)
	return clientError(err)
}

func clientDrop(ctx context.Context, q *request) error { return clientError(q.handle().Drop(ctx)) }

func clientDeleteType(ctx context.Context, q *request) error {
	_, err := q.client.BucketType(q.typ.name).DeleteWithKeys(ctx)
	return clientError(err)
}

func (q *request) showObject(key string, o client.Object) {
	for _, s := range o.Siblings {
		if !s.Deleted {
			q.showValue(key, string(s.Value))
		}
	}
}

func clientGet(ctx context.Context, q *request) error {
	o, err := q.handle().Get(ctx, q.key.name, readOptions[client.GetOption](q)...)
	q.context = o.Context
	q.showObject(q.key.name, o)
	return clientError(err)
}

func clientBatchGet(ctx context.Context, q *request) error {
	var names []string
	for _, k := range q.keys {
		names = append(names, k.name)
	}
	for i, result := range q.handle().BatchGet(ctx, names, readOptions[client.GetOption](q)...) {
		if !errors.Is(result.Err, client.ErrNotFound) {
			q.failed[names[i]] = result.Err
		}
		q.showObject(names[i], result.Object)
	}
	return nil
}

func clientFetch(ctx context.Context, q *request) error {
	b := q.handle()
	name := q.key.name
	options := readOptions[client.FetchOption](q)
	switch q.typ.kind {
	case counter:
		n, err := b.Counter(name).Value(ctx, options...)
		q.showCount(name, "", int(n))
		return clientError(err)
	case hll:
		n, err := b.HyperLogLog(name).Cardinality(ctx, options...)
		q.showCount(name, "", int(n))
		return clientError(err)
	case flag:
		on, err := b.Flag(name).Enabled(ctx, options...)
		q.show(name, "", strconv.FormatBool(on))
		return clientError(err)
	case register:
		value, err := b.Register(name).Value(ctx, options...)
		if err == nil {
			q.show(name, "", string(value))
		}
		return clientError(err)
	case dataMap:
		value, err := b.Map(name).Value(ctx, options...)
		if err == nil {
			q.showMap("", value)
		}
		return clientError(err)
	}
	for element, err := range b.Set(name).All(ctx, options...) {
		if err != nil {
			return clientError(err)
		}
		q.show(name, element, "")
	}
	return nil
}

func (q *request) showMap(path string, m *client.MapValue) {
	for field, n := range m.Counters {
		q.showCount(q.key.name, path+field+"/", int(n))
	}
	for field, elements := range m.Sets {
		for _, element := range elements {
			q.show(q.key.name, path+field+"/"+element, "")
		}
	}
	for field, value := range m.Registers {
		q.show(q.key.name, path+field+"/", string(value))
	}
	for field, on := range m.Flags {
		q.show(q.key.name, path+field+"/", strconv.FormatBool(on))
	}
	for field, inner := range m.Maps {
		q.showMap(path+field+"/", inner)
	}
}

func clientContains(ctx context.Context, q *request) error {
	for _, k := range q.keys {
		has, err := q.handle().Set(k.name).Contains(ctx, importedElement)
		if err != nil {
			return clientError(err)
		}
		if has {
			q.show(k.name, importedElement, "")
		}
	}
	return nil
}

func clientKeys(ctx context.Context, q *request) error {
	for key, err := range q.handle().Keys(ctx, readOptions[client.ListOption](q)...) {
		if err != nil {
			return clientError(err)
		}
		if err := q.showName(key); err != nil {
			return err
		}
	}
	return nil
}

func clientBuckets(ctx context.Context, q *request) error {
	for name, err := range q.client.BucketType(q.typ.name).Buckets(ctx, readOptions[client.ListOption](q)...) {
		if err != nil {
			return clientError(err)
		}
		q.showBucket(name)
	}
	return nil
}

func clientRange(ctx context.Context, q *request) error {
	r := client.Range{Prefix: q.prefix, After: q.after, Reverse: q.reverse, Values: !q.typ.kind.isData()}
	for it, err := range q.handle().Range(ctx, r, readOptions[client.ListOption](q)...) {
		if err != nil {
			return clientError(err)
		}
		if err := q.showRanged(it.Key, func() { q.showObject(it.Key, it.Object) }); err != nil {
			return err
		}
	}
	return nil
}

func clientCount(ctx context.Context, q *request) error {
	n, err := q.handle().CountKeys(ctx, q.prefix, readOptions[client.ReadOption](q)...)
	q.count = int(n.Keys)
	return clientError(err)
}

// feedFollower is a reader of a bucket's feed that keeps its position, and what it has built from the events.
type feedFollower struct {
	position client.Position
	views    map[string]model.View
	// inGroup and inGroupOfAll are the views that the bucket's two consumer groups have built from
	// events. They are nil until a group starts.
	inGroup, inGroupOfAll map[string]model.View
	// last has each strict key's event with the highest version, from all readers.
	last map[string]feedEvent
}

func clientFollow(ctx context.Context, q *request) error {
	options := []client.ChangesOption{client.UntilCaughtUp()}
	position := q.follower.position
	if !position.IsZero() {
		options = append(options, client.From(position))
	}
	for key, view := range q.follower.views {
		q.views[key] = view
	}
	for batch, err := range q.client.Changes(ctx, q.handle(), options...) {
		if err != nil {
			return err
		}
		for _, e := range batch.Events {
			if err := q.showEvent(ctx, eventOf(e), func() { q.showObject(e.Key, e.Object) }); err != nil {
				return err
			}
		}
		position = batch.Position
	}
	if ctx.Err() == nil {
		q.follower.position = position
		q.follower.views = q.views
	}
	return ctx.Err()
}
