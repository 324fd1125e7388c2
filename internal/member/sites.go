package member

import (
	"context"
	"encoding/json"

	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/internal/feature/site"
	grpcfront "github.com/ringd/ringd/internal/front/grpc"
	"github.com/ringd/ringd/internal/member/cuts"
	"github.com/ringd/ringd/internal/member/quotas"
	"github.com/ringd/ringd/internal/member/stopcheck"
	"github.com/ringd/ringd/internal/request"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

func (m *Member) newSites() *site.Service {
	return site.New(site.Config{
		Cluster:  siteAdapter{m},
		Member:   mirrorAdapter{m},
		Waits:    m.waits,
		Imports:  m.limits[memory.SiteImports],
		StatusOf: grpcfront.StatusOf,
	})
}

// answerQuery dispatches another member's query to the component that handles it.
func (m *Member) answerQuery(query []byte) ([]byte, error) {
	if string(query) == stopcheck.ReportQuery {
		return json.Marshal(m.stopReport())
	}
	if cuts.IsQuery(query) {
		return m.newCuts().Answer(query)
	}
	if quotas.IsQuery(query) {
		return m.quotas.Answer(query)
	}
	if site.IsQuery(query) {
		return m.sites.Answer(query)
	}
	return m.observer.Monitor().Answer(query)
}

// mirrorAdapter wraps the member for use by mirrors (local copies of other sites' bucket types). It
// marks their requests as internal, so that failures don't count in the request metrics: mirrors
// retry, and raise their own alarms.
type mirrorAdapter struct{ *Member }

func (m mirrorAdapter) Get(ctx context.Context, g replica.Get) (quorum.Result, error) {
	return m.Member.Get(request.OwnWork(ctx), g)
}

func (m mirrorAdapter) Write(ctx context.Context, w replica.Write) (quorum.Result, error) {
	return m.Member.Write(request.OwnWork(ctx), w)
}

func (m mirrorAdapter) List(
	ctx context.Context, p ring.PartitionID, ask replica.List, o replica.Options,
) (quorum.List, error) {
	return m.Member.List(request.OwnWork(ctx), p, ask, o)
}

func (m mirrorAdapter) ReadRanges(
	ctx context.Context, partitions []ring.PartitionID, ask replica.Range, o replica.Options,
) ([]quorum.Parts, error) {
	return m.Member.ReadRanges(request.OwnWork(ctx), partitions, ask, o)
}

// siteAdapter implements site.Cluster.
type siteAdapter struct{ *Member }

func (s siteAdapter) Self() ring.MemberID      { return s.dir.ID() }
func (s siteAdapter) Up(id ring.MemberID) bool { return feedPeers{s.Member}.Up(id) }
func (s siteAdapter) Go(f func())              { s.running.Go(f) }
func (s siteAdapter) Spread()                  { s.node.Spread() }

func (s siteAdapter) Serves() error {
	if !s.serving.Load() || s.stopping.Load() || s.broken.Load() {
		return errNotServing
	}
	return nil
}

func (s siteAdapter) Query(ctx context.Context, to ring.MemberID, query []byte) ([]byte, error) {
	return s.node.Query(ctx, to, query)
}

func (s siteAdapter) Ask(env replica.Envelope, then func(replica.Message)) {
	to := env.To
	deadline := env.Deadline
	s.coord.Ask(env, 0, func(e replica.Event, _ replica.Spent) {
		if answer, ok := e.(replica.Answer); ok {
			s.maintenance.ThrottleScan(deadline, answer.Message, then)
		} else {
			then(replica.Failure{
				Err: replica.Errorf(replica.KindUnavailable, "member %s has not answered", s.State().Members[to].Name),
			})
		}
	})
}
