package monitor

import (
	"encoding/json"
	"log/slog"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/event"
	"github.com/ringd/ringd/internal/base/version"
	"github.com/ringd/ringd/internal/monitor/alarm"
	"github.com/ringd/ringd/internal/monitor/reading"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// query is a monitoring request from one member to another. It uses the request and response
// messages of the RPC named by Kind, but the response covers only the answering member.
type query struct {
	Kind    string `json:"kind"`
	Request []byte `json:"request,omitempty"`
}

// The kinds of query.
const (
	queryOverview = "Overview"
	queryEvents   = "Events"
	queryTop      = "Top"
)

// staleAfter is the maximum age of a member's latest measurements. Beyond it, the member rejects
// queries, because its alarms may be outdated.
const staleAfter = 10 * time.Second

var errNotWatching = replica.ReasonStarting.Errorf("the member is starting")

// Answer answers the query of a member, which may be this one.
func (m *Monitor) Answer(encoded []byte) ([]byte, error) {
	var q query
	if err := json.Unmarshal(encoded, &q); err != nil {
		return nil, replica.Invalid("query", "%v", err)
	}
	now := m.latest()
	if now == nil {
		return nil, errNotWatching
	}
	if age := time.Since(now.Time); age > staleAfter {
		return nil, replica.Errorf(replica.KindUnavailable,
			"the member has not updated its metrics for %v: it hangs, or is shutting down", age.Round(time.Second))
	}
	switch q.Kind {
	case queryOverview:
		return answerWith(q, new(ringdv1.OverviewRequest), m.ownOverview)
	case queryEvents:
		return answerWith(q, new(ringdv1.EventsRequest), func(r *ringdv1.EventsRequest) *ringdv1.EventsResponse {
			return m.ownEvents(now.Name(), r)
		})
	case queryTop:
		return answerWith(q, new(ringdv1.TopRequest), func(r *ringdv1.TopRequest) *ringdv1.TopResponse {
			top := m.member.Hot.Top(clock.Now(), r.By, int(r.Limit))
			top.LargeCollections = collectionsTo(now.Collections)
			top.StoredTypes = storedTypesTo(now.TypeSizes)
			top.Refusals = recentRefusals(now)
			return top
		})
	}
	return nil, replica.Invalid("query", "has the unknown kind %q", q.Kind)
}

func answerWith[Q, A proto.Message](q query, request Q, answer func(Q) A) ([]byte, error) {
	if err := proto.Unmarshal(q.Request, request); err != nil {
		return nil, replica.Invalid("query", "%v", err)
	}
	return proto.Marshal(answer(request))
}

// latest returns the member's most recent measurements, or nil before Start.
func (m *Monitor) latest() *reading.Reading {
	m.mu.Lock()
	defer m.mu.Unlock()
	now, _ := m.mu.history.latest()
	return now
}

func (m *Monitor) ownOverview(r *ringdv1.OverviewRequest) *ringdv1.OverviewResponse {
	now, health := clock.Now(), new(ringdv1.HealthResponse)
	m.mu.Lock()
	last, before := m.mu.history.latest()
	points := m.mu.history.within(now, time.Duration(r.HistorySeconds)*time.Second)
	for _, a := range m.mu.alarms {
		_, posted := m.mu.posted[a.ID()]
		detail := a.Detail
		if len(last.State.AccountSet().Users) == 0 { // then no grant keeps a caller from any key
			detail = a.DetailWithKeys()
		}
		health.Alarms = append(health.Alarms, &ringdv1.Alarm{
			Name:          a.Rule.Name,
			Member:        a.Member,
			Severity:      severityTo(a.Rule.Severity),
			Detail:        detail,
			Action:        a.Rule.Action,
			RaisedSeconds: now.Sub(a.Since).Seconds(),
			SeenBy:        []string{last.Name()},
			Clearing:      a.Clearing,
			Posted:        posted,
			Next:          adviceTo(a.Next),
		})
	}
	m.mu.Unlock()

	health.Sites = withoutSettings(last.SiteLinks())
	health.Backups = last.Backups
	report := reportOf(last)
	if report.Unchecked { // the check takes a moment, so it has mostly ended since the last reading
		if fresh := m.member.Read(); fresh.State != nil {
			report = reportOf(fresh)
		}
	}
	dated := func(p timedPoint) *ringdv1.Point {
		out := proto.CloneOf(p.point)
		out.UnixMs = now.Add(-now.Sub(p.end)).UnixMilli()
		return out
	}
	report.NowUnixMs = now.UnixMilli()
	report.Present = dated(timedPoint{last.Time, pointOf(before, last)})
	for _, p := range points {
		report.History = append(report.History, dated(p))
	}
	out := &ringdv1.OverviewResponse{Health: health, Members: []*ringdv1.MemberReport{report}}
	if r.WithWarnings {
		out.Warnings = m.member.Warnings()
	}
	return out
}

// reportOf returns the parts of a report that can be computed from a single reading.
func reportOf(r *reading.Reading) *ringdv1.MemberReport {
	// A gateway never checks any partition, nor does a member before the first commit.
	mayOwnSlots := r.State.Members[r.Self].Role == state.RoleStorage && r.State.Ring.HasOwners()
	out := &ringdv1.MemberReport{
		Name:             r.Name(),
		Version:          version.String(),
		Role:             string(r.State.Members[r.Self].Role),
		UptimeSeconds:    uint64(r.Uptime.Seconds()),
		Cores:            uint32(r.Process.Cores),
		MemoryLimitBytes: uint64(r.Process.LimitBytes),
		Unreachable:      r.Unreachable(),
		Hinted:           numbers(r.Upkeep.Hinted),
		Incomplete:       numbers(slices.Concat(r.Upkeep.Mending, r.Upkeep.Lost)),
		Unchecked:        r.Upkeep.Unchecked && mayOwnSlots,
	}
	if s := r.Storage; s != nil {
		out.CacheLimitBytes = uint64(s.CacheLimitBytes)
		out.DiskReserveBytes = uint64(s.Disk.ReserveBytes)
	}
	for _, t := range r.Transfers.Running {
		if t.Kind == handoff.KindMove {
			out.Moving = append(out.Moving, &ringdv1.MoveProgress{
				Partition: uint32(t.Partition), Slot: uint32(t.Slot), Objects: uint64(t.Done), Bytes: uint64(t.Bytes),
			})
		}
	}
	return out
}

func numbers(partitions []ring.PartitionID) []uint32 {
	out := make([]uint32, len(partitions))
	for i, p := range partitions {
		out[i] = uint32(p)
	}
	return out
}

func adviceTo(a alarm.Advice) *ringdv1.Advice {
	if a.Condition == "" && len(a.Commands) == 0 {
		return nil
	}
	out := &ringdv1.Advice{Condition: a.Condition}
	for _, args := range a.Commands {
		out.Commands = append(out.Commands, &ringdv1.Advice_Command{Args: args})
	}
	return out
}

func severityTo(s alarm.Severity) ringdv1.Severity {
	if s == alarm.Critical {
		return ringdv1.Severity_SEVERITY_CRITICAL
	}
	return ringdv1.Severity_SEVERITY_WARNING
}

func (m *Monitor) ownEvents(name string, r *ringdv1.EventsRequest) *ringdv1.EventsResponse {
	cursor := r.Cursors[name]
	events, last, missed := m.member.Events.Since(cursor)
	events = slices.DeleteFunc(events, func(e event.Event) bool { return levelTo(e.Kind.Level) < r.Level })
	if cursor == 0 {
		events = newest(events, r.Limit)
	}
	out := &ringdv1.EventsResponse{Cursors: map[string]uint64{name: last}}
	if missed {
		out.Missed = []string{name}
	}
	for _, e := range events {
		row := &ringdv1.Event{
			Member: name,
			UnixMs: e.Time.UnixMilli(),
			Level:  levelTo(e.Kind.Level),
			Kind:   e.Kind.Name,
			Text:   e.Kind.Text,
		}
		for _, f := range e.Fields {
			row.Fields = append(row.Fields, &ringdv1.Event_Field{Name: f.Name, Value: f.Value})
		}
		out.Events = append(out.Events, row)
	}
	return out
}

// newest returns the end of the slice, at most limit elements. A limit of 0 means no limit.
func newest[E any](all []E, limit uint32) []E {
	if limit == 0 || uint64(limit) >= uint64(len(all)) {
		return all
	}
	return all[len(all)-int(limit):]
}

func levelTo(l slog.Level) ringdv1.Level {
	switch {
	case l >= slog.LevelError:
		return ringdv1.Level_LEVEL_ERROR
	case l >= slog.LevelWarn:
		return ringdv1.Level_LEVEL_WARNING
	}
	return ringdv1.Level_LEVEL_INFO
}
