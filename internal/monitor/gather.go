package monitor

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"sync"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster"
	"github.com/ringd/ringd/internal/monitor/reading"
	"github.com/ringd/ringd/ring"
)

// gather sends a query to all members concurrently, this one included. It returns the answers in
// the order of the members' names. It does not ask members that are known to be unreachable, so
// that it need not wait for them.
func gather[A any, P interface {
	*A
	proto.Message
}](ctx context.Context, m *Monitor, kind string, request proto.Message) ([]P, []*ringdv1.Unanswered, error) {
	now := m.latest()
	if now == nil {
		return nil, nil, errNotWatching
	}
	members := append(slices.Clone(now.Peers), reading.Peer{ID: now.Self, Name: now.Name()})
	slices.SortFunc(members, func(a, b reading.Peer) int { return cmp.Compare(a.Name, b.Name) })
	answers, errs := make([]P, len(members)), make([]error, len(members))
	var asked sync.WaitGroup
	for i, p := range members {
		if !now.Reaches(p.ID) {
			errs[i] = errors.New(p.Problem())
			continue
		}
		answers[i] = new(A)
		asked.Go(func() { errs[i] = m.query(ctx, p.ID, kind, request, answers[i]) })
	}
	asked.Wait()
	var answered []P
	var unanswered []*ringdv1.Unanswered
	for i, err := range errs {
		if err == nil {
			answered = append(answered, answers[i])
		} else {
			unanswered = append(unanswered, &ringdv1.Unanswered{
				Member:         members[i].Name,
				Reason:         reading.Cause(err.Error()),
				EarlierRelease: errors.Is(err, cluster.ErrNoQueries),
			})
		}
	}
	return answered, unanswered, nil
}

// ReportOf fetches the status report of the member with the given id.
func (m *Monitor) ReportOf(ctx context.Context, id ring.MemberID) (*ringdv1.MemberReport, error) {
	var answer ringdv1.OverviewResponse
	if err := m.query(ctx, id, queryOverview, new(ringdv1.OverviewRequest), &answer); err != nil {
		return nil, err
	}
	if len(answer.Members) != 1 {
		return nil, errors.New("querying a member's overview: its answer has no report")
	}
	return answer.Members[0], nil
}

// query sends a query to one member, and decodes its answer.
func (m *Monitor) query(ctx context.Context, id ring.MemberID, kind string, request, answer proto.Message) error {
	raw, err := proto.Marshal(request)
	if err == nil {
		raw, err = json.Marshal(query{kind, raw})
	}
	switch now := m.latest(); {
	case err != nil:
	case now != nil && id == now.Self:
		raw, err = m.Answer(raw)
	default:
		raw, err = m.member.Query(ctx, id, raw)
	}
	if err != nil {
		return err
	}
	return proto.Unmarshal(raw, answer)
}
