package request

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/internal/access/admission"
	"github.com/ringd/ringd/internal/access/guard"
	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// admitAll is an Admission that has every request begin at once.
type admitAll struct{ inFlight atomic.Int32 }

func (a *admitAll) Admit(_ admission.Ticket, r Applicant) {
	a.inFlight.Add(1)
	r.Begin()
}

func (a *admitAll) Leave(admission.Class, admission.Tenant) { a.inFlight.Add(-1) }

// onlyBucket is a caller who may do everything, but only in one bucket.
type onlyBucket struct {
	checks.ProgramCaller
	bucket account.Bucket
}

func (c *onlyBucket) Check(_ context.Context, r guard.Request) error {
	if r.AnyUser || r.Need.Range.Bucket == c.bucket {
		return nil
	}
	return replica.Errorf(replica.KindDenied, "no grant")
}

func keyIn(bucket string) *ringdv1.Key { return &ringdv1.Key{Bucket: []byte(bucket), Key: []byte("k")} }

func atMostOnce(bytes int) *ringdv1.PutRequest {
	return &ringdv1.PutRequest{Key: keyIn("b"), Value: make([]byte, bytes), Options: &ringdv1.WriteOptions{Delivery: ringdv1.Delivery_DELIVERY_AT_MOST_ONCE}}
}

func TestWriteAtMostOnceKeepsItsBytesUntilItEnds(t *testing.T) {
	m := newInstant()
	c := New(m, new(admitAll))
	c.LimitBytes(memory.Unpooled(100))
	s := c.Open(Program)
	must(s.Do(t.Context(), atMostOnce(100)))
	_, err := s.Do(t.Context(), atMostOnce(1))
	equal(t, "a write while the first goes on", replica.KindOf(err), replica.KindOverloaded)
	m.endSent()
	equal(t, "bytes after its end", c.Load().WriteBytes, 0)

	m.sendErr = replica.Errorf(replica.KindUnavailable, "stopping")
	_, err = s.Do(t.Context(), atMostOnce(100))
	equal(t, "a write that can't be sent", err, m.sendErr)
	equal(t, "bytes after it", c.Load().WriteBytes, 0)
}

// A caller without a grant can't take room from others, and is told of the grant even if there is no room.
func TestGrantsComeBeforeBytes(t *testing.T) {
	c := New(newInstant(), new(admitAll))
	c.LimitBytes(memory.Unpooled(100))
	must(c.Open(Program).Do(t.Context(), atMostOnce(100)))
	s, put := c.Open(&onlyBucket{bucket: "other"}), atMostOnce(1)
	_, err := s.Do(t.Context(), put)
	equal(t, "alone", replica.KindOf(err), replica.KindDenied)
	equal(t, "in a group", replica.KindOf(s.Pipeline(t.Context()).Begin(put, Arrival{}, nil)), replica.KindDenied)
	batch := must(As[*ringdv1.BatchPutResponse](s.Do(t.Context(), &ringdv1.BatchPutRequest{Requests: []*ringdv1.PutRequest{put}})))
	equal(t, "in a batch", batch.Results[0].Error.GetCode(), CodeDenied)
	equal(t, "refusals for bytes", c.Load().RefusedWriteBytes, 0)
}

func TestBatchOfDifferentKinds(t *testing.T) {
	places := new(admitAll)
	c := New(newInstant(), places)
	defer c.Close()
	var got []string
	for _, o := range must(c.Open(&onlyBucket{bucket: "b"}).Batch(t.Context(), []proto.Message{
		&ringdv1.GetRequest{Key: keyIn("b")}, &ringdv1.DeleteRequest{Key: keyIn("b")}, &ringdv1.PutRequest{Key: keyIn("other")},
		new(ringdv1.BatchGetRequest), new(ringdv1.Key), nil,
	})) {
		if o.Err != nil {
			got = append(got, fmt.Sprint(Detail(o.Err).Code))
		} else {
			got = append(got, string(proto.MessageName(o.Answer).Name()))
		}
	}
	equal(t, "outcomes", got, []string{"GetResponse", "DeleteResponse", "7", "3", "3", "3"})
	equal(t, "places that are held", places.inFlight.Load(), 0)
}

func TestAnswerToAWriteIsBounded(t *testing.T) {
	m := newInstant()
	m.result.Object = objectOf(causal.Sibling{Value: make([]byte, AnswerBytesMax)})
	_, err := New(m, new(admitAll)).Open(Program).Do(t.Context(), &ringdv1.PutRequest{Key: keyIn("b"), Return: ringdv1.PutRequest_RETURN_BODY})
	if err == nil || !Detail(err).TooLarge || !Detail(err).MaybeApplied {
		t.Errorf("got %v, want an answer that is too large, to a write that was applied", err)
	}
}

// net/http goes on after a panic in a handler. The request must not keep its place and its bytes for ever.
func TestPanicReleasesWhatARequestHolds(t *testing.T) {
	places := new(admitAll)
	c := New(struct{ Member }{}, places)
	defer func() {
		equal(t, "the operation has panicked", recover() != nil, true)
		equal(t, "places and bytes", fmt.Sprint(places.inFlight.Load(), c.Load().WriteBytes), "0 0")
	}()
	_, _ = c.Open(Program).Do(t.Context(), atMostOnce(1))
}
