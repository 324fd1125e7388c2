package site

import (
	"bytes"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"sync"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/ring"
)

// queryPrefix is the prefix of a query for another member's link status. It is followed by the
// sender's own status entries in JSON, reduced to their progress and failures.
const queryPrefix = "sites:"

// ListSites implements ringdv1.SitesServer.
func (s *Service) ListSites(ctx context.Context, _ *ringdv1.ListSitesRequest) (*ringdv1.ListSitesResponse, error) {
	if err := s.config.Cluster.Serves(); err != nil {
		return nil, s.config.StatusOf(err)
	}
	return s.collectStatus(ctx), nil
}

// Status returns the links with their last collected status, or nil unless this member is one of the
// two that collect it. It also reports whether this member is the first of them. It does not block.
// The caller must not change the result.
func (s *Service) Status() (_ []*ringdv1.SiteLink, isFirst bool) {
	latest := s.latest.Load()
	if latest == nil {
		return nil, false
	}
	return latest.links, latest.isFirst
}

// collectedStatus is the status of the links, as one of the collectors has seen it.
type collectedStatus struct {
	links   []*ringdv1.SiteLink
	isFirst bool
}

// statusCollectors is how many members collect the status of the links. Each raises the alarms about
// them. With only one, an alarm would end with its member, and the next would wait before raising it.
const statusCollectors = 2

// collectorRank returns how many reachable members have a lower id than this one, up to
// statusCollectors. Those with the lowest ids collect the status, so no raft leader is needed.
func (s *Service) collectorRank(clusterState *state.State) (rank int) {
	cluster := s.config.Cluster
	for id, m := range clusterState.Members {
		if rank < statusCollectors && !m.Gone && id.Compare(cluster.Self()) < 0 && cluster.Up(id) {
			rank++
		}
	}
	return rank
}

// collectStatus asks all members, and returns the links with their status.
func (s *Service) collectStatus(ctx context.Context) *ringdv1.ListSitesResponse {
	clusterState, out := s.config.Cluster.State(), new(ringdv1.ListSitesResponse)
	if len(clusterState.Links) == 0 {
		return out
	}
	var entries map[linkedTypeID][]statusEntry
	entries, out.SilentMembers = s.askMembers(ctx, clusterState)
	for _, name := range slices.Sorted(maps.Keys(clusterState.Links)) {
		link := clusterState.Links[name]
		shown := linkTo(clusterState, link)
		for _, t := range shown.Types {
			about := linkedTypeIDOf(clusterState, link, t.BucketType)
			found := fillStatus(t, link.Types[t.BucketType], entries[about])
			found.Subject = about
			s.statuses.learn(found)
		}
		out.Links = append(out.Links, shown)
	}
	return out
}

// askMembers collects the link status entries of all members. It also returns the names of the
// members that did not answer.
func (s *Service) askMembers(
	ctx context.Context, clusterState *state.State,
) (entries map[linkedTypeID][]statusEntry, silent []string) {
	cluster, own := s.config.Cluster, s.statuses.read()
	query := queryWith(own)
	ids := slices.SortedFunc(maps.Keys(clusterState.Members), ring.MemberID.Compare)
	answers, hasAnswered := make([][]statusEntry, len(ids)), make([]bool, len(ids))
	var asking sync.WaitGroup
	for i, id := range ids {
		if id == cluster.Self() {
			answers[i], hasAnswered[i] = own, true
		} else if cluster.Up(id) {
			asking.Go(func() {
				answer, err := cluster.Query(ctx, id, query)
				hasAnswered[i] = err == nil && json.Unmarshal(answer, &answers[i]) == nil
			})
		}
	}
	asking.Wait()
	entries = make(map[linkedTypeID][]statusEntry)
	for i, id := range ids {
		if m := clusterState.Members[id]; !hasAnswered[i] && !m.Gone {
			silent = append(silent, m.Name)
		}
		for _, e := range answers[i] {
			entries[e.Subject] = append(entries[e.Subject], e)
		}
	}
	slices.Sort(silent)
	return entries, silent
}

func queryWith(own []statusEntry) []byte {
	told := make([]statusEntry, len(own))
	for i, e := range own {
		told[i] = statusEntry{Subject: e.Subject, Progress: e.Progress, Faults: e.Faults}
	}
	encoded, _ := json.Marshal(told) // can't fail for strings and past times
	return append([]byte(queryPrefix), encoded...)
}

// IsQuery reports whether query, received from another member, should be passed to
// [Service.Answer].
func IsQuery(query []byte) bool {
	return bytes.HasPrefix(query, []byte(queryPrefix)) || bytes.HasPrefix(query, []byte(questionPrefix))
}

// Answer handles a query from another member. It either returns this member's link status, or
// forwards a homeQuestion to another site and returns the reply.
func (s *Service) Answer(query []byte) ([]byte, error) {
	if question, ok := bytes.CutPrefix(query, []byte(questionPrefix)); ok {
		return s.passQuestion(question)
	}
	var told []statusEntry
	if err := json.Unmarshal(bytes.TrimPrefix(query, []byte(queryPrefix)), &told); err != nil {
		return nil, err
	}
	for _, e := range told {
		s.statuses.learn(e)
	}
	return json.Marshal(s.statuses.read())
}
