package workload

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/jepsen/internal/history"
)

// The kinds of operations on the keys of transactions, besides kindRead, kindPut and kindResend.
// The Value of a write is its name, which is the last word of each value that it puts.
const (
	kindTransact = "transact"
	// kindUpdate is a transaction function that the Go client retries. It records the accesses of the
	// last call. Its Values are the names of the earlier calls.
	kindUpdate   = "update"
	kindSnapshot = "snapshot"
	// kindQuery has the name of a write as its Value, and the keys that the index has under that name as its Values.
	kindQuery = "query"
	// kindLocks is an inspection of locks. Its Values are the owners at which a transaction holds the
	// key.
	kindLocks = "locks"
)

// One in queriedEvery transactions is followed by a query for its keys. A query asks all partitions.
const queriedEvery = 8

var errMissed = fmt.Errorf("%w: a condition has failed", errNoEffect)

// txnClient is one client of a workload with transactions.
type txnClient struct {
	*Session
	shared *txnKeys
	// seen has what the client has read or written last of each key.
	seen map[string]txnState
}

// txnState is a value as a member has returned it. It is zero if the key has no value.
type txnState struct {
	value   string
	version uint64
	context []byte
}

func (w *txnKeys) newClient(s *Session) *txnClient {
	return &txnClient{Session: s, shared: w, seen: make(map[string]txnState)}
}

func (c *txnClient) newName() string { return fmt.Sprint("t", c.shared.names.Add(1)) }

func atTxn(key string) *ringdv1.Key {
	k := at(key)
	k.BucketType = txnType
	return k
}

// document returns the bytes to store for a value of the history.
func document(key, state string) []byte {
	doc := fmt.Appendf(nil, `{%q:%q,"state":%q}`, writerField, state[strings.LastIndex(state, " ")+1:], state)
	if large(key) {
		doc = append(doc, strings.Repeat(" ", largeBytes)...)
	}
	return doc
}

// stateIn returns the value of the history that was stored as these bytes.
func stateIn(key string, stored []byte) string {
	var doc struct{ State string }
	if json.Unmarshal(stored, &doc) != nil || !slices.Equal(stored, document(key, doc.State)) {
		return fmt.Sprintf("damaged %d bytes %.40q", len(stored), stored)
	}
	return doc.State
}

// requires returns the condition that a key still has what the client has seen of it.
func (c *txnClient) requires(key string) history.Access {
	return history.Access{Verb: verbRequires, Key: key, Value: c.seen[key].value, Version: c.seen[key].version}
}

func gets(key string) history.Access { return history.Access{Verb: verbGets, Key: key} }

func puts(key, value string) history.Access {
	return history.Access{Verb: verbPuts, Key: key, Value: value}
}

// get is a plain read.
func (c *txnClient) get(ctx context.Context, key string, isFinal bool) history.Op {
	m := c.any()
	return c.Do(ctx, m, history.Op{
		Kind:  kindRead,
		Key:   key,
		Final: isFinal,
	}, func(ctx context.Context, op *history.Op) error {
		r, err := m.KV.Get(ctx, &ringdv1.GetRequest{Key: atTxn(key), Timeout: c.answerWithin()})
		if err != nil {
			return err
		}
		var found txnState
		for _, s := range r.Siblings {
			if !s.Tombstone {
				found = txnState{stateIn(key, s.Value), s.Version, r.Context}
			}
		}
		c.seen[key], op.Accesses = found, []history.Access{{
			Verb:    verbGets,
			Key:     key,
			Value:   found.value,
			Version: found.version,
		}}
		return nil
	})
}

// snapshot reads keys in one transaction.
func (c *txnClient) snapshot(ctx context.Context, keys []string, isFinal bool) history.Op {
	op := history.Op{Kind: kindSnapshot, Key: keys[0], Final: isFinal}
	for _, key := range keys {
		op.Accesses = append(op.Accesses, gets(key))
	}
	m, ask := c.anyOrCrowded(), c.requestFor(op.Accesses)
	return c.Do(ctx, m, op, func(ctx context.Context, op *history.Op) error { return c.send(ctx, m, ask, op) })
}

// refresh reads keys that the client is about to write, in one transaction or one by one.
// Occasionally it keeps what it saw earlier, so that conditions fail. It reports whether the client
// knows a state of each key.
func (c *txnClient) refresh(ctx context.Context, keys []string) bool {
	switch n := c.Rand.IntN(8); {
	case n < 5:
		c.snapshot(ctx, keys, false)
	case n < 7:
		for _, key := range keys {
			c.get(ctx, key, false)
		}
	}
	return !slices.ContainsFunc(keys, func(key string) bool { _, isKnown := c.seen[key]; return !isKnown })
}

// requestFor returns the request for accesses, of which the conditions come first. Some conditions
// name the version, and some the value.
func (c *txnClient) requestFor(list []history.Access) *ringdv1.TransactRequest {
	ask := &ringdv1.TransactRequest{Options: &ringdv1.WriteOptions{Timeout: c.answerWithin()}}
	for _, a := range list {
		key := atTxn(a.Key)
		switch a.Verb {
		case verbRequires:
			condition := &ringdv1.TransactRequest_Condition{
				Key:      key,
				Requires: &ringdv1.TransactRequest_Condition_Version{Version: a.Version},
			}
			if isByVersion := c.Rand.IntN(3) > 0; !isByVersion && a.Value == "" {
				condition.Requires = &ringdv1.TransactRequest_Condition_Exists{}
			} else if !isByVersion {
				condition.Requires = &ringdv1.TransactRequest_Condition_Value{Value: document(a.Key, a.Value)}
			}
			ask.Conditions = append(ask.Conditions, condition)
		case verbGets:
			ask.Operations = append(ask.Operations, &ringdv1.TransactRequest_Operation{
				Kind: &ringdv1.TransactRequest_Operation_Get{Get: key},
			})
		case verbPuts:
			put := &ringdv1.TransactRequest_Put{Key: key, Value: document(a.Key, a.Value)}
			ask.Operations = append(ask.Operations, &ringdv1.TransactRequest_Operation{
				Kind: &ringdv1.TransactRequest_Operation_Put{Put: put},
			})
		}
	}
	return ask
}

// sentTransaction is a request, and the name of its write.
type sentTransaction struct {
	name string
	ask  *ringdv1.TransactRequest
}

// transact sends a transaction that writes. It is delivered exactly once, unless it requires a
// version of a key that it writes.
func (c *txnClient) transact(ctx context.Context, name string, list []history.Access) history.Op {
	m := c.anyOrCrowded()
	ask := c.requestFor(list)
	id := client.NewRequestID()
	op := history.Op{
		Kind:     kindTransact,
		Write:    true,
		Key:      list[0].Key,
		Value:    name,
		Accesses: list,
		Request:  id.String(),
	}
	isDecisive := slices.ContainsFunc(ask.Conditions, func(condition *ringdv1.TransactRequest_Condition) bool {
		return condition.GetVersion() != 0 &&
			slices.ContainsFunc(list, func(a history.Access) bool {
				return a.Verb == verbPuts && a.Key == string(condition.Key.Key)
			})
	})
	ask.RequestId = id[:]
	if !isDecisive {
		ask.Options.Delivery = ringdv1.Delivery_DELIVERY_EXACTLY_ONCE
		op.Level = once
	}
	op = c.Do(ctx, m, op, func(ctx context.Context, op *history.Op) error {
		err := c.untilKnown(ctx, m, op, func(ctx context.Context, m Member, isRepeated bool) error {
			ask.Options.Repeated = isRepeated
			return c.send(ctx, m, ask, op)
		})
		if err != nil {
			dropGets(op)
		}
		return err
	})
	if op.Outcome == history.OK && (!isDecisive || c.Rand.IntN(4) == 0) {
		c.shared.done.add(sentTransaction{name, ask})
	}
	c.mayQuery(ctx, op)
	return op
}

// send sends a transaction once, and enters the answer into the accesses of op.
func (c *txnClient) send(ctx context.Context, m Member, ask *ringdv1.TransactRequest, op *history.Op) error {
	r, err := m.Transactions.Transact(ctx, ask)
	if err != nil {
		return err
	}
	if !r.Committed {
		for _, i := range r.FailedConditions {
			op.Accesses[i].Verb = verbMisses
		}
		return errMissed
	}
	if r.Replayed {
		dropGets(op)
		return nil
	}
	for i := range ask.Operations {
		a, result := &op.Accesses[len(ask.Conditions)+i], r.Results[i]
		a.Version = result.Version
		if a.Verb == verbGets && result.Found {
			a.Value = stateIn(a.Key, result.Value.GetValue())
		}
		c.seen[a.Key] = txnState{a.Value, a.Version, result.Context}
	}
	return nil
}

// dropGets removes the gets from a transaction whose client received no results.
func dropGets(op *history.Op) { op.Accesses = accesses(*op, verbRequires, verbMisses, verbPuts) }

// untilKnown makes attempts of a write at one member after the other, while its outcome is unknown.
// A failed condition says that no attempt was or will be applied.
func (c *txnClient) untilKnown(
	ctx context.Context, m Member, op *history.Op, attempt func(_ context.Context, _ Member, isRepeated bool) error,
) error {
	var unsettled error
	for op.Attempts = 1; ; op.Attempts++ {
		op.Member = m.Name
		one, cancel := context.WithTimeout(ctx, c.Timeout/2)
		err := attempt(one, m, unsettled != nil)
		cancel()
		c.recordFailure(op, err)
		if err == nil || errors.Is(err, errMissed) {
			return err
		}
		if unsettled = worst(unsettled, err); HasNoEffect(unsettled) || op.Attempts == attemptsMax || ctx.Err() != nil {
			return unsettled
		}
		m = c.any()
	}
}

// resend sends the oldest acknowledged transaction again. Unless the answer is a replay, it is among the Values.
func (c *txnClient) resend(ctx context.Context) {
	sent, ok := c.shared.done.take()
	if !ok {
		return
	}
	m := c.any()
	sent.ask.Options.Repeated = true
	c.Do(ctx, m, history.Op{Kind: kindResend, Value: sent.name}, func(ctx context.Context, op *history.Op) error {
		r, err := m.Transactions.Transact(ctx, sent.ask)
		switch {
		case err != nil:
		case !r.Committed:
			op.Values = []string{refused}
		case !r.Replayed:
			op.Values = []string{"committed again"}
		}
		return err
	})
}

// update has the Go client read keys, and put the values that change returns. Each call of change
// gets a name of its own.
func (c *txnClient) update(
	ctx context.Context, keys []string, change func(name string, old map[string]txnState) []history.Access,
) {
	b := c.shared.bucket()
	op := c.Do(ctx, goClient, history.Op{Kind: kindUpdate, Write: true, Key: keys[0]},
		func(ctx context.Context, op *history.Op) error {
			return c.shared.client.RunTransaction(ctx, func(tx *client.Tx) error {
				if op.Value != "" {
					op.Values = append(op.Values, op.Value)
				}
				op.Value = c.newName()
				op.Accesses = nil
				found, err := tx.GetAll(b, keys...)
				if err != nil {
					return err
				}
				for i, key := range keys {
					c.seen[key] = txnState{}
					for _, s := range found[i].Siblings {
						c.seen[key] = txnState{stateIn(key, s.Value), found[i].Version, found[i].Context}
					}
					op.Accesses = append(op.Accesses, c.requires(key))
				}
				for _, put := range change(op.Value, c.seen) {
					tx.Put(b, put.Key, document(put.Key, put.Value))
					op.Accesses = append(op.Accesses, put)
				}
				return nil
			})
		})
	c.mayQuery(ctx, op)
}

// compareAndSet is a plain write that replaces the value which the client has seen.
func (c *txnClient) compareAndSet(ctx context.Context, name string, put history.Access) {
	m := c.any()
	id := client.NewRequestID()
	old := c.seen[put.Key]
	op := history.Op{
		Kind:     kindPut,
		Write:    true,
		Key:      put.Key,
		Value:    name,
		Accesses: []history.Access{c.requires(put.Key), put},
		Request:  id.String(),
	}
	c.Do(ctx, m, op, func(ctx context.Context, op *history.Op) error {
		attempt := func(ctx context.Context, m Member, isRepeated bool) error {
			r, err := m.KV.Put(ctx, &ringdv1.PutRequest{
				Key:       atTxn(put.Key),
				Value:     document(put.Key, put.Value),
				IfMatch:   true,
				Context:   old.context,
				RequestId: id[:],
				Options:   &ringdv1.WriteOptions{Timeout: c.answerWithin(), Repeated: isRepeated},
			})
			op.Accesses[1].Version = r.GetVersion()
			if isRefusal(err) && HasNoEffect(err) {
				op.Accesses[0].Verb = verbMisses
				return errMissed
			}
			return err
		}
		if old.value == "" { // without a version, a refusal says nothing about earlier attempts
			return attempt(ctx, m, false)
		}
		return c.untilKnown(ctx, m, op, attempt)
	})
}

// mayQuery occasionally asks the index for the keys of a transaction that has just ended.
func (c *txnClient) mayQuery(ctx context.Context, write history.Op) {
	if c.Rand.IntN(queriedEvery) > 0 {
		return
	}
	m := c.any()
	ask := &ringdv1.QueryRequest{
		BucketType: txnType,
		Bucket:     at("").Bucket,
		Index:      writerField,
		Equal:      []byte(write.Value),
		Timeout:    c.answerWithin(),
	}
	c.Do(ctx, m, history.Op{
		Kind:  kindQuery,
		Key:   write.Key,
		Value: write.Value,
	}, func(ctx context.Context, op *history.Op) error {
		for {
			page, err := m.Indexes.Query(ctx, ask)
			op.Values = append(op.Values, keysOfItems(page.GetItems())...)
			ask.Cursor = page.GetCursor()
			if len(ask.Cursor) == 0 {
				return err
			}
		}
	})
}

// awaitUnlocked looks at the owners of a key until none has it in a transaction, or until the
// deadline. It records the last inspection.
func (c *txnClient) awaitUnlocked(ctx context.Context, key string, deadline time.Time) history.Op {
	m := c.any()
	look := func(ctx context.Context) (lockedAt []string, _ error) {
		r, err := m.Admin.Inspect(ctx, &ringdv1.InspectRequest{Key: atTxn(key)})
		for _, held := range r.GetCopies() {
			if held.Error != "" {
				return nil, errors.New(held.Error)
			}
			if held.InTransaction {
				lockedAt = append(lockedAt, held.Member.GetName())
			}
		}
		return lockedAt, err
	}
	for lockedAt, _ := look(ctx); len(lockedAt) > 0 && time.Now().Before(deadline); lockedAt, _ = look(ctx) {
		wait(ctx, untilPause)
	}
	return c.Do(ctx, m, history.Op{
		Kind:  kindLocks,
		Key:   key,
		Final: true,
	}, func(ctx context.Context, op *history.Op) (err error) {
		op.Values, err = look(ctx)
		return err
	})
}
