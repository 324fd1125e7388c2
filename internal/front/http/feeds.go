package http

import (
	"context"
	"net/http"
	"strings"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/format/position"
	"github.com/ringd/ringd/internal/request"
)

var feed = []responseSpec{{status: http.StatusOK, doc: "The events change, position and error.", content: events}}

var feedRoutes = []route{
	{
		id:        "followBucket",
		summary:   "Follow the changes of a bucket",
		method:    http.MethodGet,
		path:      "buckets/{bucket}/changes",
		typed:     true,
		params:    []*param{paramCollection, paramJSON, paramFollow, paramFrom, paramLastEventID},
		serve:     follow,
		responses: feed,
		instead:   suggestedRoute{"buckets/BUCKET/groups/GROUP/poll", []string{"group"}},
	},
	{
		id:        "resumeBucket",
		summary:   "Follow the changes of a bucket from the position in the body",
		method:    http.MethodPost,
		path:      "buckets/{bucket}/changes",
		typed:     true,
		params:    []*param{paramCollection, paramJSON, paramFollow},
		body:      bodySpec{plainText, positionLimit},
		serve:     resume,
		responses: feed,
	},
	{
		id:        "followAllBuckets",
		summary:   "Follow the changes of all buckets",
		method:    http.MethodGet,
		path:      "changes",
		typed:     true,
		params:    []*param{paramJSON, paramFollow, paramFrom, paramLastEventID},
		serve:     follow,
		responses: feed,
	},
	{
		id:        "resumeAllBuckets",
		summary:   "Follow the changes of all buckets from the position in the body",
		method:    http.MethodPost,
		path:      "changes",
		typed:     true,
		params:    []*param{paramJSON, paramFollow},
		body:      bodySpec{plainText, positionLimit},
		serve:     resume,
		responses: feed,
	},
}

const (
	// positionEvery is the minimum interval between two "position" events. A position is far larger than most changes.
	positionEvery = time.Second
	// quietTicksMax is how long a feed may stay silent before a keep-alive is sent, as a multiple of
	// positionEvery. Proxies close connections that seem dead.
	quietTicksMax = 15
	// positionBytesMax limits a feed position in a request body. It fits an unshortened position for
	// the maximum number of partitions.
	positionBytesMax = 8 << 20
)

var paramCollection = &param{
	name: "collection", schema: text, doc: "Only the keys of this collection, in a bucket type with a separator.",
	set: func(o *requestOptions, v string) error { o.collection = []byte(v); return nil },
}

var paramFollow = &param{
	name: "follow", schema: boolean, doc: "With false, the feed ends with the first position that has caught_up.",
	set: func(o *requestOptions, v string) error {
		follows, err := parseBool(v)
		o.untilCaughtUp = !follows
		return err
	},
}

func positionLimit(request.Limits) (int, string) { return positionBytesMax, "for a position" }

// keyChange is the payload of the server-sent event "change".
type keyChange struct {
	Kind      string    `json:"kind"`
	Bucket    *string   `json:"bucket,omitempty"`
	BucketB64 []byte    `json:"bucket_b64,omitempty"`
	Key       *string   `json:"key,omitempty"`
	KeyB64    []byte    `json:"key_b64,omitempty"`
	Context   string    `json:"context,omitempty"`
	Version   string    `json:"version,omitempty" doc:"Orders the events of a strict key, deletions included. In decimal."`
	Siblings  []sibling `json:"siblings"`
}

func (x *requestState) changeOf(c *ringdv1.KeyChange) keyChange {
	change := keyChange{
		Kind:     strings.ToLower(c.Kind.String()),
		Context:  contextText(c.Context),
		Version:  decimal(c.Version),
		Siblings: x.options.siblingsOf(c.Siblings),
	}
	change.Bucket, change.BucketB64 = textOrBytes(c.Bucket)
	change.Key, change.KeyB64 = textOrBytes(c.Key)
	return change
}

// positionEvent is the payload of the server-sent event "position".
type positionEvent struct {
	CaughtUp bool `json:"caught_up"`
}

func resume(x *requestState) error {
	positions, err := parsePosition(string(x.body))
	if err != nil {
		return wrongValue("body", string(x.body), err)
	}
	x.options.positions = positions
	x.body = nil
	x.bodyShare.Release()
	return follow(x)
}

func follow(x *requestState) error {
	ctx, cancel := context.WithCancel(x.streamContext())
	f := feedStreamer{x: x}
	defer f.position.Close()
	changes := &ringdv1.ChangesRequest{
		BucketType: x.names.bucketType,
		Bucket:     []byte(x.names.bucket),
		Collection: x.options.collection,
		Positions:  x.options.positions,
		// A feed position overrides from=now, because a reconnecting browser sends both.
		FromNow: x.options.fromNow && len(x.options.positions) == 0,
	}
	x.options.positions = nil
	batches, sent := make(chan *ringdv1.ChangesResponse), make(chan struct{}, 1)
	var ended error // set before batches is closed
	go func() {
		defer close(batches)
		ended = x.session.ChangesWith(ctx, &f.position, changes, func(b *ringdv1.ChangesResponse) error {
			batches <- b
			select { // Wait until b is sent. A batch that was read ahead would escape the memory limits.
			case <-sent:
			case <-ctx.Done():
			}
			return ctx.Err()
		})
	}()
	defer func() {
		cancel()
		for range batches {
		}
	}()
	tick := time.NewTicker(positionEvery)
	defer tick.Stop()
	for {
		var err error
		select {
		case b, more := <-batches:
			if !more {
				return f.end(ended)
			}
			if err = f.send(b); err != nil {
				break
			}
			if f.caughtUp && x.options.untilCaughtUp {
				return nil
			}
			sent <- struct{}{}
		case <-tick.C:
			err = f.tick()
		}
		if err != nil {
			return f.end(err)
		}
	}
}

// feedStreamer sends the events of one feed.
type feedStreamer struct {
	x *requestState
	// position is the feed position after the last change sent. It may be used only after the first
	// batch of changes has arrived. hasUnsentPosition is true if the reader has not received it yet.
	position          request.PositionShortener
	hasUnsentPosition bool
	// caughtUp is true if the reader has caught up at least once.
	caughtUp   bool
	quietTicks int
}

func (f *feedStreamer) send(b *ringdv1.ChangesResponse) error {
	isFirst := !f.x.streaming
	var out []byte
	for _, c := range b.Changes {
		out = appendEvent(out, "change", "", f.x.changeOf(c))
	}
	defer f.x.answerShare.Release()
	if err := f.x.reserveAnswer(len(out)); err != nil { // fail before the position moves past these changes
		return err
	}
	f.position.Advance(b.Positions)
	f.hasUnsentPosition = f.hasUnsentPosition || len(b.Positions) > 0
	// A reader that starts from now needs its first position immediately. Without one, it would miss
	// changes after a failure.
	hasJustCaughtUp := b.CaughtUp && !f.caughtUp
	if isFirst || hasJustCaughtUp {
		f.caughtUp = b.CaughtUp
		out = f.appendPosition(out)
	}
	return f.stream(out)
}

func (f *feedStreamer) tick() error {
	f.quietTicks++
	switch {
	case f.hasUnsentPosition:
		return f.stream(f.appendPosition(nil))
	case f.quietTicks >= quietTicksMax:
		return f.stream([]byte(":\n\n")) // an SSE comment, as a keep-alive
	}
	return nil
}

// end sends the error that ended the feed as a final event. If the response has not started yet, it
// returns the error instead.
func (f *feedStreamer) end(err error) error {
	if !f.x.streaming {
		return err
	}
	var out []byte
	if f.hasUnsentPosition {
		out = f.appendPosition(out)
	}
	_ = f.stream(appendEvent(out, "error", "", failure{f.x.problemOf(err)})) // the reader may be gone
	return nil
}

func (f *feedStreamer) stream(out []byte) error {
	if len(out) == 0 {
		return nil
	}
	f.quietTicks = 0
	return f.x.stream(events, out)
}

func (f *feedStreamer) appendPosition(to []byte) []byte {
	f.hasUnsentPosition = false
	return appendEvent(to, "position",
		position.Format(f.position.Shorten(f.x.streamContext())), positionEvent{f.caughtUp})
}

// appendEvent appends a server-sent event. The id may be empty.
func appendEvent(to []byte, name, id string, data any) []byte {
	to = append(to, "event: "+name+"\n"...)
	if id != "" {
		to = append(to, "id: "+id+"\n"...)
	}
	return append(appendJSON(append(to, "data: "...), data), '\n')
}
