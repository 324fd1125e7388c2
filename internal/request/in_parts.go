package request

import (
	"context"
	"time"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/access/admission"
	"github.com/ringd/ringd/replica"
)

// partBytes is the approximate size limit of one response of GetInParts. A larger value is sent alone.
const partBytes = 1 << 20

// inPartsMax bounds how many keys a member reads in parts at the same time. Each may take some
// hundred MiB of memory.
const inPartsMax = 2

// While other GetInParts calls are waiting, a client must receive each part within partWithin, plus
// the time that its size takes at partBytesPerSecond.
const (
	partWithin         = 3 * time.Second
	partBytesPerSecond = 512 << 10
)

var errStalled = replica.Errorf(replica.KindOverloaded,
	"the client received the parts of a large key too slowly while other reads waited: read the key again")

// wholeGet is the read behind GetInParts. Only this read holds an admission permit; sending the
// parts does not.
var wholeGet = operationSpec[*ringdv1.GetRequest, *ringdv1.GetResponse]{
	on: bucketOfKey[*ringdv1.GetRequest], class: reads, timeout: ownTimeout[*ringdv1.GetRequest], boundsItself: true,
	run: func(c *Core, ctx context.Context, r *ringdv1.GetRequest) (*ringdv1.GetResponse, error) {
		return c.getUpTo(ctx, r, 0)
	},
}.operation()

func (c *Core) getInParts(ctx context.Context, r *ringdv1.GetRequest, send pageSender[*ringdv1.GetResponse]) error {
	if err := c.acquireInParts(ctx); err != nil {
		return err
	}
	defer func() { <-c.inParts }()
	full, err := As[*ringdv1.GetResponse](c.subrequest(ctx, wholeGet, r))
	if err != nil {
		return err
	}
	c.pacer.ChargeBytes(admission.Ticket{User: CallerOf(ctx).User()}, proto.Size(full))
	siblings := full.Siblings
	full.Siblings = nil
	largest := 0 // largest part so far; it sets the timeout, because a part may queue behind earlier ones
	for part := full; part != nil; {
		size := 0
		for len(siblings) > 0 && (size == 0 || size+proto.Size(siblings[0]) <= partBytes) {
			size += proto.Size(siblings[0])
			part.Siblings = append(part.Siblings, siblings[0])
			siblings[0] = nil // let the sibling be garbage collected once it is sent
			siblings = siblings[1:]
		}
		largest = max(largest, size)
		err := c.sendPart(ctx, send, part, partWithin+time.Duration(largest/partBytesPerSecond)*time.Second)
		if err != nil {
			return err
		}
		part = nil
		if len(siblings) > 0 {
			part = new(ringdv1.GetResponse)
		}
	}
	return nil
}

func (c *Core) acquireInParts(ctx context.Context) error {
	c.inPartsWaiting.Add(1)
	defer c.inPartsWaiting.Add(-1)
	select {
	case c.inParts <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// sendPart sends one response of GetInParts. It gives up if that exceeds the given timeout while
// another read is waiting. The call of send() then stays blocked until the front end closes the
// stream.
func (c *Core) sendPart(
	ctx context.Context, send pageSender[*ringdv1.GetResponse], part *ringdv1.GetResponse, within time.Duration,
) error {
	sent := make(chan error, 1)
	go func() { sent <- send(ctx, part) }()
	for {
		select {
		case err := <-sent:
			return err
		case <-time.After(within):
			if c.inPartsWaiting.Load() > 0 {
				return errStalled
			}
		}
	}
}
