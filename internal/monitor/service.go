package monitor

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	grpcfront "github.com/ringd/ringd/internal/front/grpc"
	"github.com/ringd/ringd/internal/monitor/alarm"
	"github.com/ringd/ringd/internal/monitor/hot"
	"github.com/ringd/ringd/replica"
)

// Service serves ringd.v1.Monitor.
type Service struct {
	ringdv1.UnimplementedMonitorServer
	m *Monitor
}

// NewService returns the service of a monitor.
func NewService(m *Monitor) *Service { return &Service{m: m} }

// Health implements ringdv1.MonitorServer.
func (s *Service) Health(ctx context.Context, _ *ringdv1.HealthRequest) (*ringdv1.HealthResponse, error) {
	out, err := s.Overview(ctx, new(ringdv1.OverviewRequest))
	return out.GetHealth(), err
}

// overviewPointsMax limits the total number of five-minute history points in an Overview response,
// so that it fits into one message. A large cluster therefore reports a shorter history.
const overviewPointsMax = 60_000

// Overview implements ringdv1.MonitorServer.
func (s *Service) Overview(ctx context.Context, r *ringdv1.OverviewRequest) (*ringdv1.OverviewResponse, error) {
	seconds := r.HistorySeconds
	if now := s.m.latest(); now != nil {
		seconds = min(seconds, uint32(coarseEvery.Seconds())*uint32(overviewPointsMax/(len(now.Peers)+1)))
	}
	answers, unanswered, err := gather[ringdv1.OverviewResponse](ctx, s.m, queryOverview,
		&ringdv1.OverviewRequest{HistorySeconds: seconds, WithWarnings: r.WithWarnings})
	if err != nil {
		return nil, grpcfront.StatusOf(err)
	}
	out := &ringdv1.OverviewResponse{Health: healthOf(answers, unanswered)}
	for _, a := range answers {
		out.Members = append(out.Members, a.Members...)
	}
	if r.WithWarnings {
		out.Warnings = mergeWarnings(s.m.latest().Name(), s.m.member.Warnings(), answers)
	}
	return out, nil
}

// mergeWarnings appends to a member's own warnings those that only other members have, in the words of
// "ringctl status".
func mergeWarnings(self string, own []string, answers []*ringdv1.OverviewResponse) []string {
	all := slices.Clone(own)
	for _, a := range answers {
		if len(a.Members) != 1 || a.Members[0].Name == self {
			continue
		}
		for _, warning := range a.Warnings {
			if !slices.Contains(own, warning) {
				all = append(all, a.Members[0].Name+" says: "+warning)
			}
		}
	}
	return all
}

// Runbook implements ringdv1.MonitorServer.
func (s *Service) Runbook(context.Context, *ringdv1.RunbookRequest) (*ringdv1.RunbookResponse, error) {
	out := new(ringdv1.RunbookResponse)
	for _, rule := range alarm.Rules() {
		e := &ringdv1.RunbookResponse_Entry{
			Name: rule.Name, Severity: severityTo(rule.Severity), Meaning: rule.Meaning, Action: rule.Action,
			Raised: rule.Raised(s.m.config.Patience), Cleared: rule.Cleared(s.m.config.Patience),
		}
		for _, step := range rule.Steps {
			e.Steps = append(e.Steps, &ringdv1.RunbookResponse_Step{Text: step.Text, Metric: step.Metric})
		}
		out.Entries = append(out.Entries, e)
	}
	return out, nil
}

// Events implements ringdv1.MonitorServer.
func (s *Service) Events(ctx context.Context, r *ringdv1.EventsRequest) (*ringdv1.EventsResponse, error) {
	if r.Level < 0 || r.Level > ringdv1.Level_LEVEL_ERROR {
		return nil, grpcfront.StatusOf(replica.Invalid("level", "is %d: use LEVEL_INFO, LEVEL_WARNING or LEVEL_ERROR",
			r.Level))
	}
	answers, unanswered, err := gather[ringdv1.EventsResponse](ctx, s.m, queryEvents, r)
	if err != nil {
		return nil, grpcfront.StatusOf(err)
	}
	out := &ringdv1.EventsResponse{Unanswered: unanswered, Cursors: make(map[string]uint64)}
	for _, u := range unanswered {
		if cursor, ok := r.Cursors[u.Member]; ok {
			out.Cursors[u.Member] = cursor
		}
	}
	for _, a := range answers {
		out.Events = append(out.Events, a.Events...)
		out.Missed = append(out.Missed, a.Missed...)
		maps.Copy(out.Cursors, a.Cursors)
	}
	slices.SortStableFunc(out.Events, func(a, b *ringdv1.Event) int { return cmp.Compare(a.UnixMs, b.UnixMs) })
	if len(r.Cursors) == 0 {
		out.Events = newest(out.Events, r.Limit)
	}
	return out, nil
}

// followEvery is how often FollowEvents asks the members.
const followEvery = time.Second

// FollowEvents implements ringdv1.MonitorServer. After the first message, it sends one only if there is something new.
func (s *Service) FollowEvents(r *ringdv1.EventsRequest, stream ringdv1.Monitor_FollowEventsServer) error {
	ctx := stream.Context()
	ticker := time.NewTicker(followEvery)
	defer ticker.Stop()
	var sent *ringdv1.EventsResponse
	for {
		next, err := s.Events(ctx, r)
		if err != nil {
			return err
		}
		sameMember := func(a, b *ringdv1.Unanswered) bool { return a.Member == b.Member }
		if sent == nil || len(next.Events)+len(next.Missed) > 0 ||
			!slices.EqualFunc(sent.Unanswered, next.Unanswered, sameMember) {
			if err := stream.Send(next); err != nil {
				return err
			}
			sent = next
		}
		r = &ringdv1.EventsRequest{Level: r.Level, Limit: r.Limit, Cursors: next.Cursors}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return grpcfront.StatusOf(ctx.Err())
		}
	}
}

const (
	// topDefault and topMax are the default and the maximum number of rows in each list that Top
	// returns.
	topDefault = 10
	topMax     = 100
	// topSurplus is the factor by which each member sends more rows than requested. A bucket or a
	// client may rank high across the cluster without ranking high at any one member.
	topSurplus = 5
)

// Top implements ringdv1.MonitorServer.
func (s *Service) Top(ctx context.Context, r *ringdv1.TopRequest) (*ringdv1.TopResponse, error) {
	switch {
	case r.Limit > topMax:
		return nil, grpcfront.StatusOf(replica.Invalid("limit", "is %d: use 1 to %d", r.Limit, topMax))
	case r.By < 0 || r.By > ringdv1.TopRequest_WORK:
		return nil, grpcfront.StatusOf(replica.Invalid("by", "is %d: use WORK, REQUESTS, BYTES or SIBLINGS", r.By))
	}
	limit := cmp.Or(r.Limit, topDefault)
	answers, unanswered, err := gather[ringdv1.TopResponse](ctx, s.m, queryTop,
		&ringdv1.TopRequest{By: r.By, Limit: topSurplus * limit})
	if err != nil {
		return nil, grpcfront.StatusOf(err)
	}
	out := hot.Merge(answers, r.By, int(limit))
	out.LargeCollections = mergeCollections(answers, int(limit))
	out.StoredTypes = mergeStoredTypes(answers, int(limit))
	out.Refusals = mergeRefusals(answers, int(limit))
	out.Quotas = quotasTo(s.m.latest().Quotas, int(limit))
	out.Unanswered = unanswered
	return out, nil
}
