package coordinator

import (
	"context"
	"fmt"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/access/admission"
	"github.com/ringd/ringd/internal/access/pacing"
	"github.com/ringd/ringd/internal/base/clock"
	grpcfront "github.com/ringd/ringd/internal/front/grpc"
	"github.com/ringd/ringd/internal/monitor/metrics"
	"github.com/ringd/ringd/internal/request"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// stuck is a member whose disk does not answer.
type stuck struct {
	request.Member
	asked chan string   // the keys that were read
	works chan struct{} // closed: it answers again
}

func (*stuck) State() *state.State {
	t := replica.NewBucketType(replica.DefaultBucketType, 3)
	return &state.State{Settings: state.DefaultSettings(), Ring: new(ring.Ring), BucketTypes: map[string]replica.BucketType{t.Name: t}}
}

func (*stuck) TimeOfDay() clock.Span { return clock.Exactly(clock.Now()) }

func (s *stuck) Get(_ context.Context, g replica.Get) (quorum.Result, error) {
	s.asked <- g.Key.Key
	<-s.works
	return quorum.Result{}, nil
}

// stream is a client's end of a Pipeline.
type stream struct {
	grpc.ServerStream
	ctx      context.Context
	requests chan *ringdv1.PipelineRequests
	answers  chan *ringdv1.PipelineResponse
}

func (s *stream) Context() context.Context { return s.ctx }

func (s *stream) Recv() (*ringdv1.PipelineRequests, error) {
	if r, ok := <-s.requests; ok {
		return r, nil
	}
	return nil, io.EOF
}

func (s *stream) Send(r *ringdv1.PipelineResponses) error {
	for _, a := range r.Responses {
		s.answers <- a
	}
	return nil
}

func gets(n int) *ringdv1.PipelineRequests {
	out := new(ringdv1.PipelineRequests)
	for i := range n {
		out.Requests = append(out.Requests, &ringdv1.PipelineRequest{Id: uint64(i), Request: &ringdv1.PipelineRequest_Get{
			Get: &ringdv1.GetRequest{Key: &ringdv1.Key{Bucket: []byte("b"), Key: fmt.Append(nil, i)}},
		}})
	}
	return out
}

// refused takes the answers that have arrived, and returns their number. Each has to be a refusal that says when to retry.
func refused(t *testing.T, s *stream) int {
	t.Helper()
	synctest.Wait()
	n := len(s.answers)
	for range n {
		a := <-s.answers
		e := a.GetError()
		if codes.Code(e.GetCode()) != codes.ResourceExhausted || e.GetRetryAfter().AsDuration() <= 0 || e.GetMaybeApplied() {
			t.Errorf("request %d is answered with %v", a.Id, a)
		}
	}
	return n
}

// registered is a grpc.ServiceRegistrar that keeps the services by their descriptors.
type registered map[*grpc.ServiceDesc]any

func (r registered) RegisterService(desc *grpc.ServiceDesc, service any) { r[desc] = service }

// kvServiceOf returns the gRPC service KV of core.
func kvServiceOf(core *request.Core) ringdv1.KVServer {
	services := make(registered)
	grpcfront.Register(services, core)
	return services[&ringdv1.KV_ServiceDesc].(ringdv1.KVServer)
}

// TestRefusedCostsNothing: refused requests and waiting requests reach no vnode, however long the running ones are stuck.
func TestRefusedCostsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := admission.DefaultConfig()
		c.LimitMin, c.LimitMax, c.QueueMax = 2, 2, 3
		d := NewAdmitter(c, pacing.New(1, pacing.Discard), metrics.NewSet())
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go clock.Every(ctx, measureEvery, func() { d.measure(0) })
		m := &stuck{asked: make(chan string, 1000), works: make(chan struct{})}
		s := &stream{ctx: ctx, requests: make(chan *ringdv1.PipelineRequests), answers: make(chan *ringdv1.PipelineResponse, 1000)}
		ended := make(chan error)
		go func() { ended <- kvServiceOf(request.New(m, d)).Pipeline(s) }()

		s.requests <- gets(100)
		if n := refused(t, s); n != 95 || len(m.asked) != 2 {
			t.Errorf("%d are refused at once, and %d begin", n, len(m.asked))
		}
		time.Sleep(c.WaitMax + 2*measureEvery)
		if n := refused(t, s); n != 3 || len(m.asked) != 2 {
			t.Errorf("%d are refused after they waited, and %d began", n, len(m.asked))
		}
		close(m.works)
		synctest.Wait()
		if len(s.answers) != 2 || d.load().UnderWay != [admission.Classes]int{} {
			t.Errorf("%d are answered once it works again; it is at %+v", len(s.answers), d.load())
		}
		s.requests <- gets(2)
		close(s.requests)
		if err := <-ended; err != nil || len(s.answers) != 4 {
			t.Errorf("in the end %d are answered, and the stream ends with %v", len(s.answers), err)
		}
		time.Sleep(time.Minute) // nobody waits for more requests then
		synctest.Wait()
	})
}

type applicant struct{}

func (applicant) Begin() {}

func (applicant) Refuse(*replica.Error) {}

// BenchmarkAdmission measures what admission costs each request.
func BenchmarkAdmission(b *testing.B) {
	d := NewAdmitter(admission.DefaultConfig(), pacing.New(1, pacing.Discard), metrics.NewSet())
	var r request.Applicant = applicant{}
	b.ReportAllocs()
	for b.Loop() {
		d.Admit(admission.Ticket{Class: admission.Read}, r)
		d.Leave(admission.Read, 0)
	}
}

// A waiting request begins as soon as another ends. The limit follows the lag, and upkeep learns of the overload.
func TestAdmitterFollowsTheLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := admission.DefaultConfig()
		c.LimitMin, c.LimitMax = 2, 8
		a := NewAdmitter(c, pacing.New(1, pacing.Discard), metrics.NewSet())
		limit := a.load().Limit
		for range limit + 1 {
			a.Admit(admission.Ticket{Class: admission.Write}, applicant{})
		}
		equal(t, "waiting", a.Read().Waiting[admission.Write], 1)
		a.Leave(admission.Write, 0)
		equal(t, "begun", int(a.Read().Verdicts[admission.Write][admission.Begins]), limit+1)
		for range c.LimitMax - limit {
			a.Hold(admission.Write, 0)
		}
		var delay atomic.Int64
		go a.Run(t.Context(), func(done func()) { time.AfterFunc(time.Duration(delay.Load()), done) })
		for i, want := range []int{c.LimitMax, c.LimitMin, c.LimitMax} {
			delay.Store(int64(i%2) * int64(3*c.DelayMax))
			time.Sleep(time.Second)
			equal(t, "limit", a.load().Limit, want)
			equal(t, "full", a.IsFull(), true)
		}
		for range c.LimitMax {
			a.Leave(admission.Write, 0)
		}
		time.Sleep(time.Second)
		equal(t, "full", a.IsFull(), false)
	})
}

// A new cluster state refills the budget of a bucket type only if it changes the type's rate.
func TestRatesFollowTheState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := NewAdmitter(admission.DefaultConfig(), pacing.New(1, pacing.Discard), metrics.NewSet())
		for _, step := range []struct{ rate, begin int }{{2, 2}, {2, 0}, {5, 5}, {1, 1}, {0, 10}} {
			a.Follow(&state.State{BucketTypes: map[string]replica.BucketType{"t": {RequestRate: step.rate}, "u": {RequestRate: 1}}})
			before := a.load().UnderWay[admission.Read]
			for range 10 {
				a.Admit(admission.Ticket{BucketType: "t"}, applicant{})
			}
			equal(t, fmt.Sprint("requests at rate ", step.rate), a.load().UnderWay[admission.Read]-before, step.begin)
		}
	})
}

// A member without requests sends no probes, and the next request makes it measure again.
func TestIdleAdmitterSleeps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := NewAdmitter(admission.DefaultConfig(), pacing.New(1, pacing.Discard), metrics.NewSet())
		var probes atomic.Int64
		go a.Run(t.Context(), func(done func()) { probes.Add(1); done() })
		for range 2 {
			time.Sleep(time.Second)
			probes.Store(0)
			time.Sleep(time.Minute)
			equal(t, "probes without requests", probes.Load(), 0)
			a.Admit(admission.Ticket{Class: admission.Read}, applicant{})
			time.Sleep(time.Second)
			equal(t, "probes during a request", probes.Load() > 50, true)
			a.Leave(admission.Read, 0)
		}
	})
}

func TestQueueDelayIsMeasuredForOtherMembersClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := NewAdmitter(admission.DefaultConfig(), pacing.New(1, pacing.Discard), metrics.NewSet())
		go a.Run(t.Context(), func(done func()) { time.AfterFunc(time.Millisecond, done) })
		delayDuring := func(m replica.Message) time.Duration {
			for range 100 {
				a.RecordMessage(m)
				time.Sleep(10 * time.Millisecond)
			}
			return a.QueueDelay()
		}
		equal(t, "during writes", delayDuring(replica.Store{}), time.Millisecond)
		equal(t, "during a repair", delayDuring(replica.Transfer{}), 0)
	})
}

func TestTurnsFollowTheQueueDelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := NewAdmitter(admission.DefaultConfig(), pacing.New(1, pacing.Discard), metrics.NewSet())
		for tenant := range admission.Tenant(4) {
			a.Admit(admission.Ticket{Tenant: tenant % 2}, applicant{})
		}
		var delay atomic.Int64
		go a.Run(t.Context(), func(done func()) { time.AfterFunc(time.Duration(delay.Load()), done) })
		for _, d := range []time.Duration{time.Microsecond, 3 * time.Millisecond, time.Microsecond} {
			delay.Store(int64(d))
			time.Sleep(3 * time.Second)
			equal(t, fmt.Sprint("shares at ", d), a.Pacer().NeedsShare(pacing.Size{Records: 100}), d > time.Millisecond)
		}
	})
}
