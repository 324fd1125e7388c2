package request

import (
	"context"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/internal/format/term"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/register"
)

func (c *Core) get(ctx context.Context, r *ringdv1.GetRequest) (*ringdv1.GetResponse, error) {
	return c.getUpTo(ctx, r, AnswerBytesMax)
}

// getUpTo reads a key. It passes bytesMax to the member, which can then refuse a key with larger
// values before it has read them all. A bytesMax of 0 means no limit.
func (c *Core) getUpTo(ctx context.Context, r *ringdv1.GetRequest, bytesMax int) (*ringdv1.GetResponse, error) {
	g, err := c.getFrom(ctx, r, bytesMax)
	if err != nil {
		return nil, err
	}
	result, err := c.member.Get(ctx, g)
	if err != nil {
		return nil, err
	}
	return c.getResponse(g.Key, r.Head, result), nil
}

// getFrom validates r and converts it to a replica.Get.
func (c *Core) getFrom(ctx context.Context, r *ringdv1.GetRequest, bytesMax int) (replica.Get, error) {
	clusterState, err := c.check.State()
	if err != nil {
		return replica.Get{}, err
	}
	key, err := checks.KeyFrom(r.Key, clusterState.Settings)
	if err != nil {
		return replica.Get{}, err
	}
	if err := c.check.CheckPlain(ctx, key.Type); err != nil {
		return replica.Get{}, err
	}
	g := replica.Get{
		Key:     key,
		Options: replica.Options{Sloppy: checks.TriFrom(r.Sloppy), RepairBlocking: checks.TriFrom(r.RepairBlocking)},
	}
	if err := checks.ParseQuorumFields(checks.QuorumField{Name: "r", From: r.R, To: &g.Options.R}, checks.QuorumField{Name: "pr", From: r.Pr, To: &g.Options.PR}); err != nil {
		return replica.Get{}, err
	}
	g.Options.Timeout, err = checks.TimeoutFrom(r.Timeout)
	if err != nil {
		return replica.Get{}, err
	}
	if !r.Head {
		g.BytesMax = bytesMax
	}
	return g, nil
}

// getResponse builds the response to a get. If head is true, it omits the values and returns only
// their metadata.
func (c *Core) getResponse(key replica.Key, head bool, result quorum.Result) *ringdv1.GetResponse {
	visible := c.check.Visible(key, result.Object)
	sealed := c.check.SealRead(key, result.Context, result.Object, visible)
	switch {
	case !visible.Live():
		return &ringdv1.GetResponse{Context: sealed}
	case len(visible.Siblings) > 1:
		return &ringdv1.GetResponse{Context: sealed, Found: true, Siblings: checks.SiblingsTo(visible, head)}
	}
	// Most keys have a single value. Build that response with one allocation instead of three.
	one := new(struct {
		ringdv1.GetResponse
		list    [1]*ringdv1.Sibling
		sibling ringdv1.Sibling
	})
	checks.SetSibling(&one.sibling, &visible.Siblings[0], head)
	one.Context = sealed
	one.Found = true
	one.Siblings = one.list[:]
	one.list[0] = &one.sibling
	return &one.GetResponse
}

func (c *Core) put(ctx context.Context, r *ringdv1.PutRequest) (*ringdv1.PutResponse, error) {
	w, err := c.writeFrom(ctx, r)
	if err != nil {
		return nil, err
	}
	result, err := c.write(ctx, w, r.GetOptions().GetDelivery())
	if err != nil {
		return nil, err
	}
	return c.putResponse(ctx, w.Key, w.Return, result), nil
}

// writeFrom validates r and converts it to a replica.Write.
func (c *Core) writeFrom(ctx context.Context, r *ringdv1.PutRequest) (replica.Write, error) {
	clusterState, err := c.check.State()
	if err != nil {
		return replica.Write{}, err
	}
	limits := clusterState.Settings
	key, err := checks.KeyFrom(r.Key, limits)
	if err != nil {
		return replica.Write{}, err
	}
	if err := c.check.CheckPlain(ctx, key.Type); err != nil {
		return replica.Write{}, err
	}
	if err := c.check.CheckNotReserved(key); err != nil {
		return replica.Write{}, err
	}
	if err := c.checkLongKey(ctx, key, limits.KeyBytesMax); err != nil {
		return replica.Write{}, err
	}
	if err := checks.Value(r.Value, limits); err != nil {
		return replica.Write{}, err
	}
	w := replica.Write{
		Key: key, Value: r.Value, ContentType: checks.ContentTypeFrom(key, r.ContentType),
		IfAbsent: r.IfAbsent, IfMatch: r.IfMatch, Return: replica.Return(r.Return),
	}
	if r.Return < 0 || r.Return > ringdv1.PutRequest_RETURN_BODY {
		return replica.Write{}, replica.Invalid("return", "is %d: use RETURN_NOTHING, RETURN_HEAD or RETURN_BODY",
			r.Return)
	}
	w.Meta, err = checks.MetaFrom(r.Metadata, r.ContentType, limits)
	if err != nil {
		return replica.Write{}, err
	}
	if err := term.CheckCount(r.Value, w.Meta, clusterState.BucketTypes[key.Type].Indexes.Names()); err != nil {
		return replica.Write{}, err
	}
	if r.IfAbsent && r.IfMatch {
		return replica.Write{}, replica.Invalid("if_absent", "can't be combined with if_match: set only one of them")
	}
	if err := c.completeWrite(&w, r.Context, r.Options, r.RequestId); err != nil {
		return replica.Write{}, err
	}
	w.Expiry, err = c.check.Expiry(ctx, r, key.Type)
	if err != nil {
		return replica.Write{}, err
	}
	return w, nil
}

// putResponse builds the response to a put. The replica.Return selects how much of the stored
// object it includes.
func (c *Core) putResponse(
	ctx context.Context, key replica.Key, wanted replica.Return, result quorum.Result,
) *ringdv1.PutResponse {
	out := &ringdv1.PutResponse{Context: c.check.Seal(key, result.Context), SiblingCount: uint32(result.Siblings)}
	out.Version = uint64(register.Version(result.Context))
	if wanted != replica.ReturnNothing {
		out.Siblings = checks.SiblingsTo(c.check.Visible(key, result.Object), wanted != replica.ReturnBody)
		out.SiblingCount = max(out.SiblingCount, uint32(len(out.Siblings)))
	}
	if !checks.May(ctx, account.Read, key.Type, key.Bucket) {
		// Hide the count from a caller without read access: it tells what others have written.
		out.SiblingCount = 0
	}
	return out
}

func (c *Core) delete(ctx context.Context, r *ringdv1.DeleteRequest) (*ringdv1.DeleteResponse, error) {
	w, err := c.deletionFrom(ctx, r)
	if err != nil {
		return nil, err
	}
	if w.IfAbsent {
		return c.deleteIfAbsent(ctx, w)
	}
	result, err := c.write(ctx, w, r.GetOptions().GetDelivery())
	if err != nil {
		return nil, err
	}
	return &ringdv1.DeleteResponse{Context: c.check.Seal(w.Key, result.Context)}, nil
}

// deletionFrom validates r and converts it to a replica.Write.
func (c *Core) deletionFrom(ctx context.Context, r *ringdv1.DeleteRequest) (replica.Write, error) {
	clusterState, err := c.check.State()
	if err != nil {
		return replica.Write{}, err
	}
	key, err := checks.KeyFrom(r.Key, clusterState.Settings)
	if err != nil {
		return replica.Write{}, err
	}
	if err := c.check.CheckPlain(ctx, key.Type); err != nil {
		return replica.Write{}, err
	}
	if err := c.checkLongKey(ctx, key, checks.NameBytesMax(clusterState.Settings)); err != nil {
		return replica.Write{}, err
	}
	w := replica.Write{Key: key, Delete: true, IfMatch: r.IfMatch}
	if err := c.completeWrite(&w, r.Context, r.Options, r.RequestId); err != nil {
		return replica.Write{}, err
	}
	if w.Once && !w.HasCondition() && w.Context.Empty() && !c.check.IsStrict(key.Type) {
		return replica.Write{}, replica.Invalid("context",
			"is missing: an exactly-once deletion must say which values it deletes, or a retry could delete a newer value. Read the key, and pass the context of that read")
	}
	return w, nil
}

// deleteIfAbsent answers a deletion with if_match whose context comes from a read that found no
// value. Such a deletion never writes. It succeeds if the key still has no value, and fails
// otherwise.
func (c *Core) deleteIfAbsent(ctx context.Context, w replica.Write) (*ringdv1.DeleteResponse, error) {
	found, err := c.member.Get(ctx, replica.Get{Key: w.Key, Options: replica.Options{
		R: replica.Quorum, Sloppy: w.Options.Sloppy, Timeout: w.Options.Timeout,
	}})
	if err != nil {
		return nil, err
	}
	visible := c.check.Visible(w.Key, found.Object)
	if visible.Live() {
		refusal := replica.Errorf(replica.KindPrecondition,
			"if_match: the key has a value now, but had none when the context was read")
		refusal.Final = w.KeepsRefusal // no attempt writes, so the key need not store the refusal
		return nil, refusal
	}
	return &ringdv1.DeleteResponse{Context: c.check.SealRead(w.Key, found.Context, found.Object, visible)}, nil
}

// completeWrite sets the fields of w that puts and deletes have in common.
func (c *Core) completeWrite(w *replica.Write, sealed []byte, o *ringdv1.WriteOptions, id []byte) error {
	var err error
	w.Options, err = checks.WriteOptionsFrom(o)
	if err != nil {
		return err
	}
	w.Request, err = checks.RequestIDFrom(id)
	if err != nil {
		return err
	}
	if err := c.checkTakesCondition(w, sealed); err != nil {
		return err
	}
	if w.IfMatch && string(sealed) == ringdv1.AnyValue {
		w.IfMatch = false
		w.IfExists = true
	} else {
		w.Context, err = c.check.Open(w.Key, sealed)
	}
	if err != nil {
		return err
	}
	if len(sealed) > 0 && !w.HasCondition() && c.check.IsStrict(w.Key.Type) {
		// A strict key has no siblings, so only a refusal can spare a value that the client has not read.
		w.IfMatch = true
	}
	if w.IfMatch && (w.Context.Empty() || w.Context.Absent) {
		// The context is that of a read that found nothing. So the write is allowed only if the key
		// still has no value.
		w.IfMatch = false
		w.IfAbsent = true
	}
	w.Repeated = o.GetRepeated() && c.check.IsStrict(w.Key.Type)
	if o.GetResent() && !c.check.IsStrict(w.Key.Type) {
		w.Once = true
		w.Resent = true
		w.Options.Sloppy = replica.Off // a fallback knows nothing of the first attempt
	}
	err = setDelivery(w, o.GetDelivery())
	w.KeepsRefusal = w.Once && c.check.IsStrict(w.Key.Type)
	return err
}

// checkTakesCondition returns an error if w has a condition, and its key is not strict. The owners of
// such a key agree on no order of its writes, so two conflicting conditions could both hold.
//
// A deletion with an empty context passes, because it never writes: see deleteIfAbsent. It is how a
// request says that it deletes what a read of a missing key has found.
func (c *Core) checkTakesCondition(w *replica.Write, sealed []byte) error {
	neverWrites := w.Delete && len(sealed) == 0
	if !w.HasCondition() || neverWrites || c.check.IsStrict(w.Key.Type) {
		return nil
	}
	return checks.NotStrict(w.Key.Type, "two conflicting writes could both pass their conditions")
}

// setDelivery checks the delivery d and sets the fields of w that it requires.
func setDelivery(w *replica.Write, d ringdv1.Delivery) error {
	if d != ringdv1.Delivery_DELIVERY_EXACTLY_ONCE {
		return checks.Delivery(d)
	}
	if w.Options.Sloppy == replica.On {
		return replica.Invalid("sloppy",
			"can't be true for an exactly-once write, because a fallback does not know whether the owners have applied an earlier attempt: leave sloppy unset")
	}
	w.Once = true
	w.Options.Sloppy = replica.Off
	return nil
}

// write carries out a write. With delivery at most once, it does not wait for the outcome.
func (c *Core) write(ctx context.Context, w replica.Write, d ringdv1.Delivery) (quorum.Result, error) {
	if d != ringdv1.Delivery_DELIVERY_AT_MOST_ONCE {
		return c.member.Write(ctx, w)
	}
	// The write outlives its request, so it needs its own reservation in the write budget.
	bytes := len(w.Value)
	for i := range w.Also {
		bytes += len(w.Also[i].Value)
	}
	tenant := TenantOf(ctx, w.Key)
	c.writing.add(tenant, bytes)
	err := c.member.SendThen(ctx, w, func() { c.releaseWrite(tenant, bytes) })
	if err != nil {
		c.releaseWrite(tenant, bytes)
	}
	return quorum.Result{}, err
}
