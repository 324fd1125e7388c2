package site

import (
	"cmp"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"slices"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/replica"
)

const (
	// The backoff between attempts to connect doubles from redialMin to redialMax. If the other site
	// refuses the connection, it keeps growing up to refusedMax, because each refusal adds to that
	// site's audit log.
	redialMin  = 50 * time.Millisecond
	redialMax  = 2 * time.Second
	refusedMax = 15 * time.Second
	// A connection on which replication keeps failing is closed after failureTimeoutMin, because the
	// member at the other end may be isolated from its own site. If reconnecting does not help, the
	// timeout doubles, because each reconnect also interrupts the comparisons of healthy key ranges.
	failureTimeoutMin = 10 * time.Second
	failureTimeoutMax = time.Hour
)

// errReopen closes a healthy connection so that it is reopened with new parameters.
var errReopen = replica.Errorf(replica.KindAborted, "the link or its bucket type has changed")

// dialer maintains this member's connection to another site for one replicated bucket type.
type dialer struct {
	s              *Service
	end            linkEnd
	claim          cellClaim
	failureTimeout time.Duration
}

func (s *Service) newDialer(e linkEnd) *dialer {
	return &dialer{
		s, e,
		cellClaim{typeOwners{s.config.Cluster, e.bucketType.Name}, make([]time.Time, e.cellCount())},
		failureTimeoutMin,
	}
}

func (d *dialer) run(ctx context.Context) {
	link := d.end.link
	// Spread the connections over the other site's addresses. The member's index varies the first
	// address within this site. The feed id serves as a random offset, so that sites with a
	// single member don't all pick the same address.
	next := slices.Index(d.end.clusterState.Ring.Members(), d.s.config.Cluster.Self()) + 1 +
		int(d.end.bucketType.Feed.ID>>48)
	for pause := time.Duration(0); clock.Sleep(ctx, pause/2+rand.N(pause/2+1)); {
		if e := d.end.in(d.s.config.Cluster.State()); e.params() == d.end.params() {
			d.end = e // so that the next hello message is current, for example about a handover
		}
		began := clock.Now()
		cells := d.claim.cells(began)
		if len(cells) == 0 {
			d.s.statuses.setError(d.end.subject(), nil)
			pause = tickEvery
			continue
		}
		err := atAddress(link, link.Addresses[next%len(link.Addresses)], func(other *siteClient) error {
			return d.s.dial(ctx, other, d.end, cells, false, d.carry)
		})
		if errors.Is(err, errReopen) || ctx.Err() != nil {
			pause = redialMin
			continue
		}
		d.s.statuses.setError(d.end.subject(), err)
		next++
		switch {
		case clock.Now().Sub(began) > redialMax:
			pause = redialMin
		case state.IsRefusal(err):
			pause = redialAfter(pause, refusedMax)
		default:
			pause = redialAfter(pause, redialMax)
		}
	}
}

// redialAfter returns the next backoff: 2*pause + redialMin, capped at the parameter longest.
func redialAfter(pause, longest time.Duration) time.Duration {
	return clock.Backoff{Min: redialMin, Max: longest}.Next(pause + redialMin/2)
}

// carry runs c until it breaks, replication over it keeps failing, or this member becomes
// responsible for different cells (subsets of the keys).
func (d *dialer) carry(c *connection) error {
	soundAt := c.opened
	c.review = func(now time.Time) error {
		switch status := c.status(); {
		case d.claim.isOutdated(now, c.opened, c.cells):
			return errReopen
		case status.Outgoing.Failing+status.Incoming.Failing == 0:
			soundAt = now
			if now.Sub(c.opened) > d.failureTimeout {
				d.failureTimeout = failureTimeoutMin
			}
		case now.Sub(soundAt) > d.failureTimeout:
			d.failureTimeout = clock.Backoff{Min: failureTimeoutMin, Max: failureTimeoutMax}.Next(d.failureTimeout)
			return errors.New("replication to or from the other site keeps failing: " +
				cmp.Or(status.Outgoing.Error, status.Incoming.Error))
		}
		return nil
	}
	return c.carry()
}

// dial opens a connection to the other site, exchanges hello messages, and calls the given function
// with the connection.
func (s *Service) dial(
	ctx context.Context, other *siteClient, e linkEnd, cells []int, verifies bool, use func(*connection) error,
) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	hello := e.hello()
	hello.ToClusterId = e.link.ClusterID
	hello.Verifies = verifies
	for _, cell := range cells {
		hello.Cells = append(hello.Cells, uint32(cell))
	}
	late := time.AfterFunc(answerWithin, cancel)
	stream, theirs, err := other.greet(ctx, hello)
	if !late.Stop() {
		err = errSilent
	}
	if err == nil {
		err = e.checkHello(theirs)
	}
	if err == nil && !verifies {
		var after linkEnd
		after, err = s.reconcileHome(ctx, e, theirs, true)
		if after.params() != e.params() {
			err = errReopen // the hello that was sent is outdated
		}
	}
	if err == nil {
		s.learnOrigins(ctx, e, theirs)
		err = use(s.newConnection(ctx, e, theirs, cells, verifies, dialledStream{stream}))
	}
	return other.explain(err)
}

func (r *siteClient) greet(
	ctx context.Context, hello *ringdv1.LineHello,
) (ringdv1.SiteLines_LineClient, *ringdv1.LineHello, error) {
	stream, err := r.Line(ctx)
	if err != nil {
		return nil, nil, err
	}
	_ = stream.Send(&ringdv1.LineRequest{Hello: hello}) // if this fails, Recv returns the cause
	answer, err := stream.Recv()
	return stream, answer.GetHello(), err
}

// dialledStream implements pipe.Stream.
type dialledStream struct{ stream ringdv1.SiteLines_LineClient }

func (d dialledStream) Send(piece []byte) error {
	if err := d.stream.Send(&ringdv1.LineRequest{Data: piece}); !errors.Is(err, io.EOF) {
		return err
	}
	return nil // the stream has ended, and Receive will return the cause
}

func (d dialledStream) Receive() ([]byte, error) {
	m, err := d.stream.Recv()
	return m.GetData(), err
}
