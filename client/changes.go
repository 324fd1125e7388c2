package client

import (
	"context"
	"errors"
	"io"
	"iter"
	"strings"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/base/clock"
)

// Event is the state of a key after a change.
type Event struct {
	Bucket, Key string
	Kind        EventKind
	// Object is what a read of the key would have returned. It has siblings only if Kind is KeyWritten.
	// Every event of a strict key has a Version, which grows across deletions too. A member of release
	// 0.8 reports it only for KeyWritten.
	Object
}

// EventKind is the kind of change that an event reports.
type EventKind int32

// The kinds of events.
const (
	KeyWritten = EventKind(ringdv1.KeyChange_WRITTEN)
	KeyDeleted = EventKind(ringdv1.KeyChange_DELETED)
	KeyExpired = EventKind(ringdv1.KeyChange_EXPIRED)
	// KeyChanged carries no value, so the reader has to read the key itself. It is used for all events
	// of data types, and for keys whose values exceed 16 MiB.
	KeyChanged = EventKind(ringdv1.KeyChange_CHANGED)
)

// String returns "written", "deleted", "expired" or "changed".
func (k EventKind) String() string { return strings.ToLower(ringdv1.KeyChange_Kind(k).String()) }

// Events is one batch from a change feed. It may contain only a new position and no events.
type Events struct {
	Events []Event
	// Position is where the reader resumes once it has handled the events. It is zero for a reader in a group.
	Position Position
	// CaughtUp is true once the reader has received the whole backlog: all changes that were
	// already on the replicas that it reads from when it started.
	CaughtUp bool
}

// ChangesOption is an option of [Client.Changes].
type ChangesOption func(*changesOp)

// FromNow makes a reader skip the existing keys and receive only new changes. By default, it first
// receives every key. For a group, the option applies only when the group is created.
func FromNow() ChangesOption { return func(o *changesOp) { o.fromNow = true } }

// From resumes reading at p, which must come from a reader of the same bucket and collection.
func From(p Position) ChangesOption { return func(o *changesOp) { o.at = p } }

// InGroup adds the reader to the named consumer group. The readers of a group share the partitions,
// and take over from each other. The cluster keeps their positions. Events count as handled when
// the loop asks for the next ones, which it has to do within five minutes. So the events of an
// iteration that ends with break are delivered again.
//
// With accounts, a group belongs to the user who has created it. Other users get [ErrDenied], unless
// they administer the bucket.
func InGroup(name string) ChangesOption { return func(o *changesOp) { o.group = &name } }

// OfCollection limits the reader to one collection: the keys that have the given name before the
// bucket type's key separator. For example, "alice" or "alice/" selects "alice/1" and "alice/2".
// The type must have a separator. Such a reader follows only one partition, so it costs far less
// than a reader of the whole bucket, and its [Position] is smaller. It can't be in a group.
func OfCollection(name string) ChangesOption {
	return func(o *changesOp) { o.collection = []byte(name) }
}

// UntilCaughtUp ends the loop after the first batch in which Events.CaughtUp is true. Unlike a
// break, it marks that batch as handled, so a consumer group does not receive it again.
func UntilCaughtUp() ChangesOption { return func(o *changesOp) { o.untilCaughtUp = true } }

// Changes yields the changes of a bucket whose type keeps a feed, until ctx ends or the loop stops.
// With [BucketType.AllBuckets], it yields those of all buckets of the type.
//
// Every change is delivered at least once, and the changes of one key in order. An event has the
// key's latest value, so changes that follow each other closely may come as one.
//
// The client switches to another member if its member fails. If it can't read for a while, it
// yields [ErrUnavailable] or [ErrOverloaded], and retries if the loop continues. Any other error
// ends the loop. [ErrPrecondition] says that the type keeps no feed, or that the position is no
// longer valid. A group with an invalid position can't read until it is reset with [Client.DeleteGroup].
func (c *Client) Changes(ctx context.Context, b *Bucket, opts ...ChangesOption) iter.Seq2[Events, error] {
	return func(yield func(Events, error) bool) {
		op := &changesOp{c: c, bucket: b, yield: yield}
		for _, o := range opts {
			o(op)
		}
		switch err := b.checkFeedName(); {
		case err != nil:
			yield(Events{}, err)
		case op.group != nil && !op.at.IsZero():
			yield(Events{},
				invalid("options", "From and InGroup exclude each other: the cluster keeps the positions of a group"))
		case op.group != nil && op.collection != nil:
			yield(Events{}, invalid("options",
				"OfCollection and InGroup exclude each other: a group shares partitions, and a collection is in one"))
		case op.collection != nil && len(op.collection) == 0:
			yield(Events{}, invalid("collection", "is empty"))
		default:
			op.run(ctx)
		}
	}
}

// checkFeedName refuses a bucket whose name is empty by mistake, which members would take for all buckets.
func (b *Bucket) checkFeedName() error {
	if b.name == "" && !b.isAll {
		return invalid("bucket", "is empty: name a bucket, or use BucketType.AllBuckets")
	}
	return nil
}

// DeleteGroup removes a consumer group of the bucket b, and reports whether the group existed. The
// next reader creates it afresh. DeleteGroup fails with [ErrPrecondition] if the group has readers.
// If the member that served a reader has crashed, it takes ten seconds to detect that the reader is
// gone.
func (c *Client) DeleteGroup(ctx context.Context, b *Bucket, group string) (found bool, err error) {
	if err := b.checkFeedName(); err != nil {
		return false, err
	}
	if _, ok := ctx.Deadline(); !ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, feedFailureGrace+c.config.Timeout)
		defer cancel()
	}
	r, err := ringdv1.NewFeedsClient(c.Conn()).DeleteGroup(ctx, &ringdv1.DeleteGroupRequest{
		BucketType: b.bucketType,
		Bucket:     []byte(b.name),
		Group:      group,
	})
	return r.GetFound(), err
}

const (
	// feedFailureGrace is how long streams may keep failing before the reader gets an error. Members
	// detect the loss of another member within this time.
	feedFailureGrace = 15 * time.Second
	// groupLeaveTimeout is how long a reader that leaves a consumer group waits for the member to store
	// the group's positions.
	groupLeaveTimeout = 5 * time.Second
)

// changesOp holds the state of one range loop over Client.Changes.
type changesOp struct {
	c          *Client
	bucket     *Bucket
	fromNow    bool
	group      *string // nil if the reader is in no group
	collection []byte  // nil if the reader is not limited to a collection
	at         Position
	yield      func(Events, error) bool
	// failingSince is the time of the first stream failure since the reader last caught up or got an
	// error. It is zero if no stream has failed since.
	failingSince time.Time
	// hasRead is true if the reader has received at least one response.
	hasRead bool
	// untilCaughtUp is true if the loop ends once the reader has caught up.
	untilCaughtUp bool
}

// errStopped means that the caller's loop has stopped.
var errStopped = errors.New("reading changes: the caller's loop has stopped")

// errCaughtUp means that a loop with UntilCaughtUp has handled its last events.
var errCaughtUp = errors.New("reading changes: the reader has caught up")

// run reads the change feed until the caller's loop ends. Whenever the stream fails, it opens a new
// one at the next member.
func (o *changesOp) run(ctx context.Context) {
	for attempt := 0; ; attempt++ {
		failure := o.stream(ctx, failoverConn{c: o.c, skip: attempt})
		if failure == errStopped || failure == errCaughtUp {
			return
		}
		err, ok := errors.AsType[*Error](failure)
		if !ok { // the member has ended the stream without saying why
			err = &Error{Code: CodeUnavailable, Message: failure.Error()}
		}
		err.Op = "changes"
		err.Bucket = o.bucket.name
		err.cause = o.c.interruption(ctx)
		if err.cause != nil || err.final() {
			o.yield(Events{}, err)
			return
		}
		if o.failingSince.IsZero() {
			o.failingSince = time.Now()
		}
		if time.Since(o.failingSince) > feedFailureGrace {
			o.failingSince = time.Time{}
			if err.Code != CodeOverloaded {
				err.Code = CodeUnavailable
			}
			if !o.yield(Events{}, err) {
				return
			}
		}
		clock.Sleep(ctx, err.RetryAfter+jitter(attempt))
	}
}

// stream opens a change stream on conn and yields its responses. It returns the error that ended
// the stream.
func (o *changesOp) stream(ctx context.Context, conn failoverConn) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if o.group != nil {
		return o.streamInGroup(ctx, cancel, conn)
	}
	stream, err := ringdv1.NewFeedsClient(conn).Changes(ctx, &ringdv1.ChangesRequest{
		BucketType: o.bucket.bucketType,
		Bucket:     []byte(o.bucket.name),
		Collection: o.collection,
		Positions:  o.at.partitions,
		FromNow:    o.fromNow,
	})
	for err == nil {
		var r *ringdv1.ChangesResponse
		if r, err = stream.Recv(); err == nil {
			err = o.deliver(r)
		}
	}
	return err
}

func (o *changesOp) streamInGroup(ctx context.Context, cancel context.CancelFunc, conn failoverConn) error {
	stream, err := ringdv1.NewFeedsClient(conn).GroupChanges(ctx)
	if err != nil {
		return err
	}
	request := &ringdv1.GroupChangesRequest{Join: &ringdv1.GroupChangesRequest_Join{
		BucketType: o.bucket.bucketType,
		Bucket:     []byte(o.bucket.name),
		Group:      *o.group,
		FromNow:    o.fromNow,
		Resumes:    o.hasRead,
	}}
	for ; err == nil; request = new(ringdv1.GroupChangesRequest) {
		if err := stream.Send(request); err != nil && err != io.EOF { // after io.EOF, Recv has the error
			return err
		}
		var r *ringdv1.ChangesResponse
		if r, err = stream.Recv(); err == nil {
			err = o.deliver(r)
		}
	}
	if err == errCaughtUp {
		_ = stream.Send(request) // acknowledges the last events; if it is lost, they are delivered again
	}
	if (err == errStopped || err == errCaughtUp) && stream.CloseSend() == nil {
		defer time.AfterFunc(groupLeaveTimeout, cancel).Stop()
		for ended := error(nil); ended == nil; { // the stream ends when the member has stored the positions
			_, ended = stream.Recv()
		}
	}
	return err
}

func (o *changesOp) deliver(r *ringdv1.ChangesResponse) error {
	o.at = o.at.with(r.Positions)
	o.hasRead = true
	if r.CaughtUp {
		o.failingSince = time.Time{}
	}
	out := Events{Events: make([]Event, len(r.Changes)), Position: o.at, CaughtUp: r.CaughtUp}
	for i, c := range r.Changes {
		out.Events[i] = Event{
			Bucket: string(c.Bucket),
			Key:    string(c.Key),
			Kind:   EventKind(c.Kind),
			Object: objectOf(c.Siblings, c.Context),
		}
		if c.Version != 0 {
			out.Events[i].Version = c.Version
		}
	}
	if !o.yield(out, nil) {
		return errStopped
	}
	if r.CaughtUp && o.untilCaughtUp {
		return errCaughtUp
	}
	return nil
}
