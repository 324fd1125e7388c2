package onewriter

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
)

// feedEvent is what orders the events of a key.
type feedEvent struct {
	key      string
	version  uint64
	hasValue bool
}

func eventOf(e client.Event) feedEvent { return feedEvent{e.Key, e.Version, len(e.Siblings) > 0} }

func eventOfChange(c *ringdv1.KeyChange) feedEvent {
	return feedEvent{string(c.Key), c.Version, len(c.Siblings) > 0}
}

func (it jsonItem) asEvent() feedEvent {
	version, _ := it.Version.Int64() // 0 if it is missing
	return feedEvent{it.Key, uint64(version), len(it.Siblings) > 0}
}

// showEvent records a feed event, replacing the key's earlier events. The callback values must call
// showValue. The event of a data type only names the key, so the reader fetches it.
func (q *request) showEvent(ctx context.Context, e feedEvent, values func()) error {
	delete(q.views, e.key)
	if q.typ.kind.isData() {
		return q.fetch(ctx, e.key)
	}
	values()
	if q.typ.kind.isStrict() {
		return q.follower.checkVersion(e)
	}
	return nil
}

// checkVersion returns an error if a reader that compares versions would mistake e for an old event of
// its strict key. That does no harm for a deletion that follows a deletion.
func (f *feedFollower) checkVersion(e feedEvent) error {
	last := f.last[e.key]
	switch {
	case e.version == 0: // unknown, because the member runs release 0.8
	case e.version > last.version:
		if f.last == nil {
			f.last = make(map[string]feedEvent)
		}
		f.last[e.key] = e
	case e != last && (e.hasValue || last.hasValue):
		return fmt.Errorf("%w: the event %+v follows %+v", errInvalid, e, last)
	}
	return nil
}

// feedError keeps a refusal of a feed from counting as an answer.
func feedError(err error) error {
	if errors.Is(err, errUnmet) || errors.Is(err, errNotFound) {
		return fmt.Errorf("no feed: %s", err.Error())
	}
	return err
}

// httpFollow reads the feed over HTTP. It shares its position with clientFollow, so each resumes
// where the other stopped.
func httpFollow(ctx context.Context, q *request) error {
	method := http.MethodGet
	header := http.Header{}
	body := ""
	switch at := q.follower.position; {
	case at.IsZero():
	case chance(q.rng, 50):
		method, body = http.MethodPost, at.String()
	default:
		header.Set("Last-Event-ID", at.String())
	}
	answer, err := q.at.call(ctx, method, q.path("changes", "follow", "false"), header, []byte(body))
	if err != nil {
		return feedError(err)
	}
	maps.Copy(q.views, q.follower.views)
	var id string
	var event jsonItem
	for line := range strings.Lines(string(answer.body)) {
		switch field, value, _ := strings.Cut(line, ": "); field {
		case "id":
			id = value
		case "data":
			event = jsonItem{}
			err := errors.Join(json.Unmarshal([]byte(value), &event), event.err(), q.showChange(ctx, event))
			if err != nil {
				return err
			}
		}
	}
	if !event.CaughtUp {
		return io.ErrUnexpectedEOF
	}
	q.follower.views = q.views
	q.follower.position, err = client.ParsePosition(id)
	return err
}

// showChange is showEvent for an event in JSON. It ignores one that is not about a key of the request's bucket.
func (q *request) showChange(ctx context.Context, event jsonItem) error {
	if event.Bucket != q.name {
		return nil
	}
	return q.showEvent(ctx, event.asEvent(), func() { q.showItem(event.Key, event) })
}

// inGroup returns a sender that reads in a group of the request's bucket, or in one of all buckets
// that is named after it. All front ends share the group, and what they have built from its events.
func inGroup(ofAllBuckets bool, read func(ctx context.Context, q *request, bucket, group string) error) sender {
	return func(ctx context.Context, q *request) error {
		bucket := q.name
		group := "g"
		built := &q.follower.inGroup
		if ofAllBuckets {
			bucket = ""
			group = q.name
			built = &q.follower.inGroupOfAll
		}
		if *built == nil && q.hadGroup { // the feed was switched off since, or the type was deleted
			if _, err := q.at.call(ctx, http.MethodDelete, q.path(groupRoute(bucket, group)), nil, nil); err != nil {
				return feedError(err)
			}
		}
		maps.Copy(q.views, *built)
		err := read(ctx, q, bucket, group)
		q.hadGroup = true
		*built = maps.Clone(q.views) // after a failure too, because some batches count as handled
		return feedError(err)
	}
}

func groupRoute(bucket, group string) string {
	if bucket == "" {
		return "/groups/" + group
	}
	return "groups/" + group
}

// httpPoll sends each request to another member, and drops some answers.
func httpPoll(ctx context.Context, q *request, bucket, group string) error {
	var handled struct {
		Receipt string `json:"receipt"`
	}
	post := func(route string, parameters ...string) (httpResponse, error) {
		body, _ := json.Marshal(handled)
		return q.at.call(ctx, http.MethodPost,
			q.path(groupRoute(bucket, group)+route, append(parameters, "reader", "r")...), nil, body)
	}
	for caughtUp := false; !caughtUp; q.at = q.anyMember(q.rng) {
		answer, err := post("/poll", "wait", "0s", "ttl", "10s")
		if err != nil {
			return err
		}
		if chance(q.rng, 30) {
			continue
		}
		var batch struct {
			Changes  []jsonItem
			CaughtUp bool `json:"caught_up"`
		}
		if err := errors.Join(json.Unmarshal(answer.body, &batch), json.Unmarshal(answer.body, &handled)); err != nil {
			return err
		}
		for _, c := range batch.Changes {
			if err := q.showChange(ctx, c); err != nil {
				return err
			}
		}
		caughtUp = batch.CaughtUp
	}
	_, err := post("/leave")
	return err
}

func grpcPoll(ctx context.Context, q *request, bucket, group string) error {
	polls, batch := ringdv1.NewPollsClient(q.at.conn), new(ringdv1.PollGroupResponse)
	for !batch.CaughtUp {
		var err error
		if batch, err = polls.PollGroup(ctx, &ringdv1.PollGroupRequest{
			BucketType: q.typ.name, Bucket: []byte(bucket), Group: group, Reader: "r", Receipt: batch.Receipt,
			Wait: durationpb.New(0), Ttl: durationpb.New(10 * time.Second),
		}); err != nil {
			return err
		}
		for _, c := range batch.Changes {
			err := q.showEvent(ctx, eventOfChange(c), func() { q.showSiblings(string(c.Key), c.Siblings) })
			if err != nil {
				return err
			}
		}
	}
	_, err := polls.LeaveGroup(ctx, &ringdv1.LeaveGroupRequest{
		BucketType: q.typ.name,
		Bucket:     []byte(bucket),
		Group:      group,
		Reader:     "r",
		Receipt:    batch.Receipt,
	})
	return err
}

func clientGroup(ctx context.Context, q *request, _, group string) error {
	for batch, err := range q.client.Changes(ctx, q.handle(), client.InGroup(group), client.UntilCaughtUp()) {
		if err != nil {
			return err
		}
		for _, e := range batch.Events {
			if err := q.showEvent(ctx, eventOf(e), func() { q.showObject(e.Key, e.Object) }); err != nil {
				return err
			}
		}
	}
	return ctx.Err()
}
