package client_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
)

// A write that must not be repeated never reaches a member that has stopped, and waits for it no longer than a hedge would.
func TestWriteThatIsSentOnceAvoidsAPausedMember(t *testing.T) {
	with(t, 3, func(t *testing.T, f *cluster) {
		c := f.client(t, nil)
		defer c.Close()
		f.connect(t, c)
		f.setHook(after(0, `update{}`))
		f.members[1].pause()
		<-time.After(10 * time.Millisecond)
		before, began := len(f.log()), time.Now()
		is(t, c.Bucket("b").Counter(f.keyAt(1)).Increment(t.Context(), 1), nil)
		took := time.Since(began)
		f.members[1].listen()
		synctest.Wait()
		if sent := f.log()[before:]; len(sent) != 1 || sent[0].member == 1 || took > client.DefaultConfig().AttemptAfter {
			t.Errorf("after %v, the members have got %+v", took, sent)
		}
	})
}

// The first attempt of a put is answered while the client probes the member for the second.
func TestPutIsNotResentAfterItsAcknowledgement(t *testing.T) {
	with(t, 2, func(t *testing.T, f *cluster) {
		c := f.client(t, nil)
		defer c.Close()
		f.connect(t, c)
		f.members[0].setHook(after(300*time.Millisecond, `put{}`))
		f.members[1].pause()
		time.AfterFunc(400*time.Millisecond, f.members[1].listen)
		before := len(f.log())
		is(t, errOf(c.Bucket("b").Put(t.Context(), f.keyAt(0), nil)), nil)
		same(t, results(len(f.log())-before), 1)
	})
}

// An import derives its request ids from hashes. A member would read a time far in the future from such an id.
func TestPutWhoseIDHasNoTimeIsNotResent(t *testing.T) {
	with(t, 3, func(t *testing.T, f *cluster) {
		c := f.client(t, nil)
		defer c.Close()
		f.connect(t, c)
		f.setHook(after(time.Second, `put{}`))
		before := len(f.log())
		hash := client.RequestID{0x9f, 0x86, 0xd0, 0x81}
		is(t, errOf(c.Bucket("b").Put(t.Context(), "k", nil, client.WithRequestID(hash))), nil)
		same(t, results(len(f.log())-before), 1)
	})
}

// The first attempt of a put is slow, so the client resends it. The put succeeds only if neither attempt can do harm any more.
func TestOutcomeOfAResentPut(t *testing.T) {
	type answer struct {
		after    time.Duration
		response *ringdv1.PipelineResponse // nil: the member does it
	}
	failure := func(code codes.Code, field string, maybeApplied bool) *ringdv1.PipelineResponse {
		return &ringdv1.PipelineResponse{Response: &ringdv1.PipelineResponse_Error{Error: &ringdv1.ErrorDetail{Code: int32(code), Field: field, MaybeApplied: maybeApplied}}}
	}
	const hedged = 250 * time.Millisecond
	refused := failure(codes.Aborted, "resent", false)
	for name, c := range map[string]struct {
		first, second answer
		want          error
		took          time.Duration // at least
	}{
		"the second succeeds":            {answer{time.Hour, nil}, answer{0, nil}, nil, hedged},
		"the first waits for the second": {answer{time.Second, nil}, answer{2 * time.Second, nil}, nil, hedged + 2*time.Second},
		"the second is refused late":     {answer{time.Second, nil}, answer{2 * time.Second, refused}, nil, hedged + 2*time.Second},
		"the second is refused early":    {answer{time.Second, nil}, answer{0, refused}, nil, time.Second},
		"the second may come late":       {answer{time.Second, nil}, answer{time.Hour, nil}, client.ErrUnknown, 5 * time.Second},
		"the second may be applied":      {answer{time.Second, nil}, answer{0, failure(codes.Unavailable, "", true)}, client.ErrUnknown, hedged},
		"the first may be applied":       {answer{time.Second, failure(codes.Unavailable, "", true)}, answer{0, refused}, client.ErrUnknown, time.Second},
		"neither was applied":            {answer{time.Second, failure(codes.Unavailable, "", false)}, answer{0, refused}, nil, time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			with(t, 3, func(t *testing.T, f *cluster) {
				cl := f.client(t, nil)
				defer cl.Close()
				answers := make(chan answer, 2)
				answers <- c.first
				answers <- c.second
				close(answers)
				f.setHook(func(ctx context.Context, _ *member, r *ringdv1.PipelineRequest) *ringdv1.PipelineResponse {
					a, ok := <-answers
					if isSecond := ok && len(answers) == 0; r.GetPut().GetOptions().GetResent() != isSecond {
						t.Errorf("the attempt is %v", r)
					}
					select {
					case <-time.After(a.after):
					case <-ctx.Done():
					}
					return a.response
				})
				began := time.Now()
				is(t, errOf(cl.Bucket("b").Put(t.Context(), "k", nil)), c.want)
				if took := time.Since(began); took < c.took || took > c.took+hedged {
					t.Errorf("the put took %v, want %v", took, c.took)
				}
			})
		})
	}
}
