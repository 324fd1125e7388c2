package client_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc/codes"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/replica/causal"
)

// callStep is what a member does with one attempt of a call. If it returns nil, the result is the attempt's number.
type callStep func(context.Context, *member, *ringdv1.CallRequest) *ringdv1.PipelineResponse

// answerCalls makes the members carry out one step for each attempt. The returned function lists the attempts.
func answerCalls(f *cluster, steps ...callStep) func() []*ringdv1.CallRequest {
	var mu sync.Mutex
	var attempts []*ringdv1.CallRequest
	f.setHook(func(ctx context.Context, m *member, r *ringdv1.PipelineRequest) *ringdv1.PipelineResponse {
		mu.Lock()
		attempts = append(attempts, r.GetCall())
		n := len(attempts)
		mu.Unlock()
		if n <= len(steps) {
			if refusal := steps[n-1](ctx, m, r.GetCall()); refusal != nil {
				return refusal
			}
		}
		return &ringdv1.PipelineResponse{Response: &ringdv1.PipelineResponse_Call{Call: &ringdv1.CallResponse{Body: fmt.Append(nil, n)}}}
	})
	return func() []*ringdv1.CallRequest {
		mu.Lock()
		defer mu.Unlock()
		return attempts
	}
}

// runsAndPauses is a step in which the member first answers probes, and then nothing.
func runsAndPauses(runs, pauses time.Duration) callStep {
	return func(ctx context.Context, m *member, _ *ringdv1.CallRequest) *ringdv1.PipelineResponse {
		clock.Sleep(ctx, runs)
		m.pause()
		clock.Sleep(ctx, pauses)
		m.listen()
		return nil
	}
}

func failsWith(code codes.Code, change ...func(*ringdv1.ErrorDetail)) callStep {
	return func(context.Context, *member, *ringdv1.CallRequest) *ringdv1.PipelineResponse {
		return refuse(code, change...)
	}
}

func TestWhenACallIsResent(t *testing.T) {
	lost := failsWith(codes.DeadlineExceeded, maybeApplied)
	timesOut := func(ctx context.Context, m *member, r *ringdv1.CallRequest) *ringdv1.PipelineResponse {
		clock.Sleep(ctx, r.Timeout.AsDuration())
		return lost(ctx, m, r)
	}
	for name, want := range map[string]struct {
		steps          []callStep
		result, resent string
	}{
		"a slow handler":                       {[]callStep{runsAndPauses(4*time.Second, 0)}, "1", "[false]"},
		"a handler that takes all the time":    {[]callStep{timesOut}, "", "[false]"},
		"a short pause":                        {[]callStep{runsAndPauses(0, time.Second)}, "1", "[false]"},
		"a refusal":                            {[]callStep{failsWith(codes.Unavailable)}, "2", "[false false]"},
		"lost answers":                         {[]callStep{lost, lost}, "3", "[false true true]"},
		"a pause in the midst of a handler":    {[]callStep{runsAndPauses(time.Second, time.Minute)}, "2", "[false true]"},
		"the first attempt is answered sooner": {[]callStep{runsAndPauses(0, 2*time.Second), runsAndPauses(2*time.Second, 0)}, "2", "[false true]"},
		"only the first attempt is answered":   {[]callStep{runsAndPauses(0, 2*time.Second), timesOut}, "", "[false true]"},
	} {
		t.Run(name, func(t *testing.T) {
			with(t, 3, func(t *testing.T, f *cluster) {
				c := f.client(t, nil)
				defer c.Close()
				f.connect(t, c)
				attempts := answerCalls(f, want.steps...)
				result, err := c.Service("s").Call(t.Context(), "k", "m", nil)
				var resent []bool
				for _, a := range attempts() {
					resent = append(resent, a.Resent)
					if a.Delivery != ringdv1.Delivery_DELIVERY_EXACTLY_ONCE || a.First == a.Resent {
						t.Errorf("an attempt is %v", a)
					}
				}
				if string(result) != want.result || fmt.Sprint(resent) != want.resent {
					t.Errorf("the call gets %q, %v, and its attempts have resent=%v", result, err, resent)
				}
				if want.result == "" {
					is(t, err, client.ErrUnknown)
				}
			})
		})
	}
}

func TestACallAvoidsAPausedMember(t *testing.T) {
	with(t, 3, func(t *testing.T, f *cluster) {
		c := f.client(t, nil)
		defer c.Close()
		f.connect(t, c)
		answerCalls(f)
		f.members[1].pause()
		<-time.After(time.Second)
		before := len(f.log())
		_, err := c.Service("s").CallPartition(t.Context(), 1, "m", nil)
		if sent := f.log()[before:]; err != nil || len(sent) != 1 || sent[0].member == 1 {
			t.Errorf("the call gets %v, and the members have got %+v", err, sent)
		}
	})
}

func TestASeriesOfCallsEndsWithAFailure(t *testing.T) {
	with(t, 1, func(t *testing.T, f *cluster) {
		c := f.client(t, nil)
		defer c.Close()
		attempts := answerCalls(f, runsAndPauses(0, 0), failsWith(codes.InvalidArgument, maybeApplied))
		var ids [3]causal.RequestID
		for i := range ids {
			_, _ = c.Service("s").Call(t.Context(), "k", "m", nil, client.Deliver(client.ExactlyOnce))
			ids[i] = causal.RequestID(attempts()[i].RequestId)
		}
		if !ids[1].Supersedes(ids[0]) || ids[2].Supersedes(ids[1]) {
			t.Errorf("the calls have the ids %x", ids)
		}
	})
}
