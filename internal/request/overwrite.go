package request

import (
	"context"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/internal/request/keyio"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// overwrite reads a key's context and then puts a value that replaces all siblings.
func (c *Core) overwrite(ctx context.Context, r *ringdv1.OverwriteRequest) (*ringdv1.PutResponse, error) {
	w, err := c.overwriteFrom(ctx, r)
	if err != nil {
		return nil, err
	}
	if err := c.replaceAll(ctx, &w, len(r.RequestId) > 0); err != nil {
		return nil, err
	}
	result, err := c.write(ctx, w, r.GetOptions().GetDelivery())
	if err != nil {
		return nil, err
	}
	return c.putResponse(ctx, w.Key, w.Return, result), nil
}

// overwriteFrom validates r and converts it to a replica.Write, whose causal context is still
// empty.
func (c *Core) overwriteFrom(ctx context.Context, r *ringdv1.OverwriteRequest) (replica.Write, error) {
	return c.writeFrom(ctx, &ringdv1.PutRequest{
		Key: r.Key, Value: r.Value, ContentType: r.ContentType, Metadata: r.Metadata, Options: r.Options,
		Return: r.Return, RequestId: r.RequestId, Ttl: r.Ttl, ExpiryUnixMs: r.ExpiryUnixMs,
	})
}

// replaceAll reads the key, and sets w.Context so that w replaces all its siblings. isResendable
// says that the client may send w a second time: see replica.Write.Resent.
func (c *Core) replaceAll(ctx context.Context, w *replica.Write, isResendable bool) error {
	t, err := c.member.BucketType(ctx, w.Key.Type)
	if err != nil || t.Linearizable { // every write replaces the value of a strict key
		return err
	}
	quorums, err := replica.Resolve(t, w.Options)
	if err != nil {
		// Validate the write quorum first. The read reuses it, and would blame the option "r" instead of
		// "w".
		return err
	}
	end := keyio.DeadlineAfter(w.Options.Timeout, t)
	w.Context, err = c.replacedBy(ctx, w, isResendable, end)
	needsNoMajority := w.Options.W == replica.Unset && quorums.W <= quorums.N/2 && !w.Once
	if err != nil && replica.KindOf(err) == replica.KindUnavailable && needsNoMajority {
		// The bucket type takes writes without a majority, so read from only as many owners as a write needs.
		w.Options.W = replica.Count(quorums.W)
		w.Options.Timeout = end.Left()
		w.Context, err = c.replacedBy(ctx, w, isResendable, end)
	}
	w.Options.Timeout = end.Left()
	return err
}

// overwriteReveals names the part of r that would reveal stored values and so needs the grant to
// read, or returns "". The overwrite's internal read needs no grant, because the caller learns no
// more than from a put.
func overwriteReveals(r *ringdv1.OverwriteRequest) string {
	return putReveals(&ringdv1.PutRequest{Return: r.GetReturn()})
}

// replacedBy returns a context that covers the siblings which the overwrite w should replace.
//
// If an earlier attempt of w was applied, the context must not cover values written after that
// attempt. Otherwise a coordinator that has not seen the attempt would replace those values with w.
// A later merge would then drop an exactly-once w as a duplicate, leaving the key without any
// value.
func (c *Core) replacedBy(
	ctx context.Context, w *replica.Write, isResendable bool, end keyio.Deadline,
) (causal.Context, error) {
	read := replica.Get{Key: w.Key, Options: readOptions(w)}
	found, err := c.member.Get(ctx, read)
	if err != nil {
		return causal.Context{}, err
	}
	older, hasNewer := writtenBefore(found.Object, w.Request)
	mayBeReplaced := hasNewer && !keyio.RemembersRequest(found.Object, w.Request)
	if mayBeReplaced && isResendable && w.Resent {
		// An at-least-once attempt leaves no trace once it is replaced. The coordinator refuses a resent
		// write for that reason, but only if its context does not cover the newer values.
		return older, nil
	}
	isLate := isResendable && mayHaveBeenResent(w.Request, found.Object)
	if mayBeReplaced && (w.Once || isLate) {
		// Some values are newer than this request. They may have replaced an earlier attempt that
		// only owners outside the read quorum know of, so read from all owners to find out. If that
		// read fails, replace only the older values, and keep the newer ones as siblings.
		all := replica.Get{
			Key:     w.Key,
			Options: replica.Options{R: replica.All, Sloppy: replica.Off, Timeout: max(end.Left()/4, 1)},
		}
		if found, err = c.member.Get(ctx, all); err != nil {
			return older, nil
		}
	}
	if !keyio.RemembersRequest(found.Object, w.Request) {
		return found.Context, nil
	}
	// An earlier attempt has already replaced the siblings, but perhaps at only one owner. Read-repair
	// the others before acknowledging w.
	read.Options.RepairBlocking = replica.On
	read.Options.Timeout = end.Left()
	if _, err = c.member.Get(ctx, read); err != nil {
		return causal.Context{}, checks.FailedAfterWrite("an earlier attempt was applied, but perhaps at too few owners", err)
	}
	return causal.Context{}, nil
}

// mayHaveBeenResent reports whether o has a sibling that was written so long after the request began
// that its client may have resent the request in between.
func mayHaveBeenResent(id causal.RequestID, o causal.Object) bool {
	return slices.ContainsFunc(o.Siblings, func(s causal.Sibling) bool {
		return s.Time.Time().Sub(id.Time()) >= replica.ResendAfterMin
	})
}

// writtenBefore returns a causal context that covers the siblings of o written before id's
// timestamp, and reports whether o also has newer siblings.
func writtenBefore(o causal.Object, id causal.RequestID) (older causal.Context, hasNewer bool) {
	for i := range o.Siblings {
		if s := &o.Siblings[i]; s.Time.Time().Before(id.Time()) {
			older.Seen = older.Seen.With(s.Dot)
		} else {
			hasNewer = true
		}
	}
	return older, hasNewer
}

// readOptions returns the options for a read that accompanies the write w. R is set to the write's
// W, so that the read is as available as the write. R is a majority if W is unset, or if the write
// is exactly-once.
func readOptions(w *replica.Write) replica.Options {
	o := replica.Options{R: w.Options.W, Sloppy: w.Options.Sloppy, Timeout: w.Options.Timeout}
	if o.R == replica.Unset || w.Once {
		o.R = replica.Quorum
	}
	return o
}
