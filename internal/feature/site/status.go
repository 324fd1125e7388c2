package site

import (
	"cmp"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/clock"
)

// fillStatus merges all members' status entries for one linked bucket type into *out. It returns an
// entry with the resulting progress and failures.
func fillStatus(out *ringdv1.LinkedType, linked state.LinkedType, entries []statusEntry) statusEntry {
	all := statusEntry{Progress: linked.Progress}
	for _, e := range entries {
		all.Progress = joinProgress(all.Progress, e.Progress)
		all.Lines = append(all.Lines, e.Lines...)
		all.Faults = all.Faults.join(e.Faults)
		all.Traffic.add(e.Traffic)
	}
	cells := int(out.Cells)
	outgoing, incoming, connected := flowsOf(all.Lines, cells)
	out.CellsConnected = uint32(connected)
	if connected < cells {
		failed := lastFailed(entries, all.Progress)
		out.Error = failed.Error
		out.Diverged = failed.Diverged
	}
	all.Faults.Outgoing.showIn(&outgoing)
	all.Faults.Incoming.showIn(&incoming)
	outgoing.Progress.RelayLag = 0 // only the receiving site needs the sender's lag behind third sites
	p := joinProgress(all.Progress, state.LinkProgress{Outgoing: outgoing.Progress, Incoming: incoming.Progress})
	if linked.Direction.Sends {
		out.Outgoing = flowTo(outgoing, p.Outgoing, linked.Since, cells)
		out.Outgoing.Keys = all.Traffic.SentKeys
		out.Outgoing.Bytes = all.Traffic.SentBytes
	}
	if linked.Direction.Receives {
		out.Incoming = flowTo(incoming, p.Incoming, linked.Since, cells)
		out.Incoming.Keys = all.Traffic.ReceivedKeys
		out.Incoming.Bytes = all.Traffic.ReceivedBytes
	}
	all.Faults.Outgoing.IsOver = all.Faults.Outgoing.IsOver || !linked.Direction.Sends
	all.Faults.Incoming.IsOver = all.Faults.Incoming.IsOver || !linked.Direction.Receives
	return statusEntry{Progress: p, Faults: all.Faults}
}

// lastFailed returns the entry whose error explains why connections are missing, or the zero value.
// It ignores errors from before the link last worked, because another member may have taken over the
// connection since. Older releases don't report the time of an error, so their errors always count.
func lastFailed(entries []statusEntry, p state.LinkProgress) statusEntry {
	workedAt := latestPast(p.Outgoing.CaughtUp, p.Incoming.CaughtUp)
	for _, e := range entries {
		if e.Error != "" && (e.ErrorAt.IsZero() || e.ErrorAt.After(workedAt.Add(-clock.SkewMax))) {
			return e
		}
	}
	return statusEntry{}
}

// flowsOf merges the statuses of the given connections, and counts the cells (subsets of the keys)
// that they cover. It ignores a connection if newer ones cover all its cells, because its other end
// may be dead.
func flowsOf(lines []connectionStatus, cells int) (outgoing, incoming flowStatus, connected int) {
	slices.SortFunc(lines, func(a, b connectionStatus) int { return b.Opened.Compare(a.Opened) })
	carried := make(map[int]bool)
	for i, l := range lines {
		for _, cell := range l.Cells {
			carried[cell] = true
		}
		if i == 0 {
			outgoing, incoming = l.Outgoing, l.Incoming
		} else if len(carried) > connected {
			outgoing = outgoing.with(l.Outgoing)
			incoming = incoming.with(l.Incoming)
		}
		connected = len(carried)
	}
	if missing := cells - connected; missing > 0 {
		unknown := flowOf(nil, missing, 0)
		outgoing = outgoing.with(unknown)
		incoming = incoming.with(unknown)
	}
	return outgoing, incoming, connected
}

// with returns the combined status of f and g.
func (f flowStatus) with(g flowStatus) flowStatus {
	earlier := func(times ...time.Time) time.Time { return slices.MinFunc(times, time.Time.Compare) }
	return flowStatus{
		Uncopied:     f.Uncopied + g.Uncopied,
		Behind:       f.Behind + g.Behind,
		Comparing:    f.Comparing + g.Comparing,
		Failing:      f.Failing + g.Failing,
		Unproven:     f.Unproven + g.Unproven,
		KeysUnderWay: f.KeysUnderWay + g.KeysUnderWay,
		Lag:          max(f.Lag, g.Lag),
		Error:        cmp.Or(f.Error, g.Error),
		Diverged:     f.Diverged || g.Diverged,
		Progress: state.FlowProgress{
			CaughtUp: earlier(f.Progress.CaughtUp, g.Progress.CaughtUp),
			Compared: earlier(f.Progress.Compared, g.Progress.Compared),
			RelayLag: max(f.Progress.RelayLag, g.Progress.RelayLag),
		},
		KeysDiffering: f.KeysDiffering + g.KeysDiffering,
	}
}

// flowTo converts f, the merged status of one direction of a link, to its protobuf form. The
// parameter reached is the furthest progress ever made.
func flowTo(f flowStatus, reached state.FlowProgress, linkedAt time.Time, cells int) *ringdv1.LinkFlow {
	if f.Progress.CaughtUp.IsZero() {
		f.Lag = wallTime().Sub(cmp.Or(reached.CaughtUp, linkedAt))
	}
	count := func(n int) uint32 { return uint32(min(max(0, n), cells)) } // connections may overlap
	out := &ringdv1.LinkFlow{
		Lag:            durationpb.New(max(0, f.Lag)),
		FirstCopy:      reached.CaughtUp.IsZero(),
		KeysUnderWay:   f.KeysUnderWay,
		Error:          f.Error,
		Diverged:       f.Diverged,
		CellsCopied:    count(cells - f.Uncopied),
		CellsBehind:    count(f.Behind),
		CellsComparing: count(f.Comparing),
		CellsFailing:   count(f.Failing),
		KeysDiffering:  f.KeysDiffering,
	}
	if !reached.Compared.IsZero() {
		out.ComparedAt = timestamppb.New(reached.Compared)
	}
	return out
}
