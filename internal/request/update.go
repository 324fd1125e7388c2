package request

import (
	"cmp"
	"context"
	"errors"
	"math/big"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/internal/request/keyio"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/crdt"
)

func (c *Core) update(ctx context.Context, r *ringdv1.UpdateRequest) (*ringdv1.UpdateResponse, error) {
	u, err := c.updateFrom(ctx, r)
	if err != nil {
		return nil, err
	}
	if first := r.Changes[0]; first.GetClear() {
		return c.clear(ctx, u, first, r.Cursor)
	}
	if err := c.readContexts(ctx, u); err != nil {
		return nil, err
	}
	if err := c.setExpiries(u); err != nil {
		return nil, err
	}
	return c.writeParts(ctx, u)
}

// updateFrom validates r and converts it to a crdtUpdate. If r is a clear operation, the result has
// no writes yet.
func (c *Core) updateFrom(ctx context.Context, r *ringdv1.UpdateRequest) (crdtUpdate, error) {
	of, err := c.check.DataObjectFrom(ctx, r.Key)
	if err != nil {
		return crdtUpdate{}, err
	}
	if n, most := len(r.Changes), c.member.State().Settings.BatchMax; n == 0 || n > most {
		return crdtUpdate{}, replica.Invalid("changes", "the update has %d changes: use 1 to %d", n, most)
	}
	u := crdtUpdate{DataObject: of, byKey: make(map[replica.Key]int)}
	if err := c.completeWrite(&u.options, nil, r.Options, r.RequestId); err != nil {
		return u, err
	}
	u.delivery = r.GetOptions().GetDelivery()
	if u.clearR, err = clearQuorum(r, of.BucketType.Data.Kind); err != nil {
		return u, err
	}
	if u.options.Resent && (len(r.Changes) > 1 || cantBeResent(r.Changes[0])) {
		// The coordinator can detect a duplicate only if the update changes a single element.
		return u, replica.Invalid("resent",
			"marks a retry, which is safe only for a single add, remove or assign: other updates need exactly-once delivery, if they support it")
	}
	for _, change := range r.Changes {
		if change.GetClear() {
			if len(r.Changes) > 1 {
				return u, replica.Invalid("changes",
					"clear can't be combined with other changes: send it in an update of its own")
			}
			return u, nil
		}
		if err := u.add(change, c); err != nil {
			return u, err
		}
	}
	if t := of.BucketType; u.options.Once && t.Data.Kind == crdt.Counter && t.DefaultTTL > 0 {
		return u, replica.Invalid("options",
			"exactly-once delivery is not available for counters with a default_ttl, because each increment would expire separately: use at least once")
	}
	if len(u.observed) > 0 {
		u.writes[0].Value, err = crdt.Sketch(of.BucketType.Data.Precision, u.observed)
	}
	return u, err
}

// cantBeResent reports whether c must not be retried with WriteOptions.Resent. Only add, remove and
// assign may be. For other changes, the request id does not make a retry safe:
//   - The earlier attempt may already be merged into a counter's total or a HyperLogLog.
//   - A delayed attempt may read a causal context that covers later writes, and so replace them.
func cantBeResent(c *ringdv1.Change) bool {
	switch c.Change.(type) {
	case *ringdv1.Change_Add, *ringdv1.Change_Remove, *ringdv1.Change_Assign:
		return false
	}
	return true
}

// setExpiries applies the bucket type's default TTL to u's writes. Each element or field of a CRDT
// expires separately.
func (c *Core) setExpiries(u crdtUpdate) (err error) {
	ttl := u.BucketType.DefaultTTL
	for i := range u.writes {
		if w := &u.writes[i]; ttl > 0 && !w.Delete {
			w.Expiry, err = c.check.ExpiryAfter(ttl)
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// writeParts stores all the elements and fields that u changes, in a single write.
func (c *Core) writeParts(ctx context.Context, u crdtUpdate) (*ringdv1.UpdateResponse, error) {
	if w, ok := u.asOneWrite(); ok {
		if _, err := c.write(ctx, w, u.delivery); err != nil {
			return nil, withoutValue(ctx, w.Key, err)
		}
	}
	return &ringdv1.UpdateResponse{}, nil
}

// crdtUpdate is an update request that is being translated to writes.
type crdtUpdate struct {
	checks.DataObject
	options  replica.Write // the fields that the writes of all parts have in common
	delivery ringdv1.Delivery
	clearR   replica.Count // the read quorum of a clear
	writes   []replica.Write
	byKey    map[replica.Key]int
	// observed are the elements to add to a HyperLogLog.
	observed [][]byte
}

// add adds one change to the update. If there are several changes of one element, register or flag,
// the last one counts. Increments add up.
func (u *crdtUpdate) add(c *ringdv1.Change, core *Core) error {
	fields, kind, err := u.FieldsFrom(c.Fields)
	if err != nil {
		return err
	}
	part := crdt.Part{Fields: fields}
	w := replica.Write{Change: crdt.Assign}
	checkKind := func(what string, fits ...crdt.Kind) error {
		if slices.Contains(fits, kind) {
			return nil
		}
		return replica.Invalid("changes", "%s can't be applied to a %v", what, kind)
	}
	switch change := c.Change.(type) {
	case *ringdv1.Change_Increment:
		if err := cmp.Or(checkKind("increment", crdt.Counter), u.CheckLength(part, "changes")); err != nil {
			return err
		}
		return u.increment(part, change.Increment)
	case *ringdv1.Change_Add:
		part.Member = &crdt.Member{Name: string(change.Add)}
		err = checkKind("add", crdt.Set, crdt.GrowSet)
	case *ringdv1.Change_Remove:
		w.Delete = true
		part.Member = &crdt.Member{Name: string(change.Remove)}
		err = checkKind("remove", crdt.Set)
	case *ringdv1.Change_Assign:
		w.Value = change.Assign
		if most := core.member.State().Settings.ValueBytesMax; len(change.Assign) > most {
			return replica.Invalid("changes", "the value of a register has %d bytes, above the limit of %d",
				len(change.Assign), most)
		}
		err = checkKind("assign", crdt.Register)
	case *ringdv1.Change_Enable:
		w.Value = crdt.Disabled
		if change.Enable {
			w.Value = crdt.Enabled
		}
		err = checkKind("enable", crdt.Flag)
	case *ringdv1.Change_Observe:
		if err := checkKind("observe", crdt.HyperLogLog); err != nil {
			return err
		}
		u.observed = append(u.observed, change.Observe)
		w.Change = crdt.Observe
	default:
		return replica.Invalid("changes", "a change is empty, or of a kind that this member does not know")
	}
	if err != nil {
		return err
	}
	if w.Delete && u.options.Once && len(c.Context) == 0 {
		return replica.Invalid("context",
			"is missing: an exactly-once removal must say which additions it removes, or a retry could remove a newer one. Fetch the element, and pass the context of its entry")
	}
	if !w.Delete {
		if err := u.CheckLength(part, "changes"); err != nil {
			return err
		}
	}
	w.Key = u.Part(part)
	w.Context, err = core.check.Open(w.Key, c.Context)
	if err != nil {
		return err
	}
	switch {
	case w.Context.Empty():
	case kind == crdt.Register:
		return replica.Invalid("context",
			"can't protect a later value of a register, where the last write wins: leave it out, or keep the value in a strict key")
	case kind == crdt.Flag && u.isLosingFlag(w.Value):
		w.Change = crdt.Put // replace only what the client has read, so that a later change wins
	}
	u.put(w)
	return nil
}

// isLosingFlag reports whether value is that of a flag, and loses against a concurrent write of the
// other value.
func (u *crdtUpdate) isLosingFlag(value []byte) bool {
	if u.BucketType.Data.DisableWins {
		return string(value) == string(crdt.Enabled)
	}
	return string(value) == string(crdt.Disabled)
}

// put adds w to the update, replacing any earlier write to the same element or field.
func (u *crdtUpdate) put(w replica.Write) {
	if i, ok := u.byKey[w.Key]; ok {
		u.writes[i] = w
		return
	}
	u.byKey[w.Key] = len(u.writes)
	u.writes = append(u.writes, w)
}

// increment adds a counter increment to the update. An exactly-once increment is stored in a record
// of its own, because a retry could not tell from the counter's total whether an earlier attempt
// was applied.
func (u *crdtUpdate) increment(part crdt.Part, delta int64) error {
	w := replica.Write{Change: crdt.Increment}
	if u.options.Once {
		if len(part.Fields) > 0 {
			return replica.Invalid("options",
				"exactly-once delivery is not available for counters in maps: use at least once, or a bucket type of counters")
		}
		part = crdt.Record(u.options.Request)
		w.Change = crdt.Assign
	}
	w.Key = u.Part(part)
	sum := big.NewInt(delta)
	if i, ok := u.byKey[w.Key]; ok {
		before, err := crdt.DecodeDelta(u.writes[i].Value)
		if err != nil {
			return err
		}
		sum.Add(sum, big.NewInt(before))
	}
	if sum.CmpAbs(big.NewInt(crdt.DeltaMax)) > 0 {
		return replica.Invalid("changes", "an increment is %v: use %d to %d", sum, -crdt.DeltaMax, crdt.DeltaMax)
	}
	w.Value = crdt.AppendDelta(nil, sum.Int64())
	u.put(w)
	return nil
}

// asOneWrite combines u's writes into a single replica.Write. It omits removals of elements that
// don't exist, and returns false if nothing remains to write.
func (u *crdtUpdate) asOneWrite() (replica.Write, bool) {
	var parts []replica.Write
	for _, w := range u.writes {
		if !w.Delete || !w.Context.Empty() {
			parts = append(parts, w)
		}
	}
	if len(parts) == 0 {
		return replica.Write{}, false
	}
	first := parts[0]
	first.Request = u.options.Request
	first.Options = u.options.Options
	first.Also = parts[1:]
	first.Once = u.options.Once
	first.Resent = u.options.Resent
	return first, true
}

// withoutContext returns the writes that need a causal context but got none from the client. These
// are removals, and writes that disable an enable-wins flag or enable a disable-wins flag. Without
// a context, they would lose against the stored value.
func (u *crdtUpdate) withoutContext() (lacking []*replica.Write) {
	for i := range u.writes {
		w := &u.writes[i]
		if (w.Delete || u.isLosingFlag(w.Value)) && w.Change == crdt.Assign && w.Context.Empty() {
			lacking = append(lacking, w)
		}
	}
	return lacking
}

// readContexts reads the causal contexts that u needs and the client did not send. It uses the
// request's write quorum W as its read quorum, or a majority if W is unset. Fallbacks count only if
// the update is sloppy. For a retried exactly-once update, the contexts exclude anything written
// after the first attempt.
func (c *Core) readContexts(ctx context.Context, u crdtUpdate) error {
	lacking := u.withoutContext()
	errs := make([]error, len(lacking))
	c.workers.Each(len(lacking), func(i int) {
		w := u.options
		w.Key = lacking[i].Key
		if w.Once {
			lacking[i].Context, errs[i] = c.replacedBy(ctx, &w, false, keyio.DeadlineAfter(w.Options.Timeout, u.BucketType))
			return
		}
		var found quorum.Result
		found, errs[i] = c.member.Get(ctx, replica.Get{Key: w.Key, Options: readOptions(&w)})
		// An element that is already removed is removed again, since the earlier removal may have
		// reached too few owners.
		lacking[i].Context = found.Context
	})
	return cmp.Or(errs...)
}

// withoutValue redacts the error of an update of k if the caller may not read k. An owner that
// refuses a change may quote the stored value, for example of a counter that would overflow.
func withoutValue(ctx context.Context, k replica.Key, err error) error {
	e, ok := errors.AsType[*replica.Error](err)
	if !ok || e.Field != "changes" || checks.May(ctx, account.Read, k.Type, k.Bucket) {
		return err
	}
	hidden := *e
	hidden.Message = "changes: can't be applied to the stored value. Only a user who may read the value is told why"
	return &hidden
}
