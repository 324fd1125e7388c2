package cluster

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
)

// backlogLines returns a line for each member that has missed writes.
func backlogLines(all []cli.MemberResponse[*ringdv1.TransfersResponse]) []string {
	// Each owner of a partition reports how many writes a lagging member has missed. They all count the
	// same writes, so use the maximum, not the sum.
	missed := make(map[string]map[uint32]uint64)
	for _, of := range all {
		for _, b := range of.Said.GetBacklogs() {
			if missed[b.GetMember()] == nil {
				missed[b.GetMember()] = make(map[uint32]uint64)
			}
			counts := missed[b.GetMember()]
			counts[b.GetPartition()] = max(counts[b.GetPartition()], b.GetChanges())
		}
	}
	var lines []string
	for _, member := range slices.Sorted(maps.Keys(missed)) {
		var writes uint64
		for _, n := range missed[member] {
			writes += n
		}
		partitions := printing.Plural(uint32(len(missed[member])), "partition")
		lines = append(lines,
			fmt.Sprintf("%s is behind by about %d writes in %s", printing.Name(member), writes, partitions))
	}
	return lines
}

// rebuildLines returns a line for each member that is rebuilding lost data.
func rebuildLines(all []cli.MemberResponse[*ringdv1.TransfersResponse]) []string {
	var transfers []*ringdv1.Transfer
	for _, of := range all {
		transfers = append(transfers, of.Said.GetTransfers()...)
	}
	var lines []string
	for _, of := range all {
		if partitions := of.Said.GetRebuilding(); len(partitions) > 0 {
			lines = append(lines, rebuildText(of.Member.GetName(), partitions, transfers))
		}
	}
	return lines
}

// rebuildText describes how many keys the given member has yet to rebuild, and how long that will
// take. It assumes that each partition not yet started is missing as many keys as the average
// partition in progress.
func rebuildText(member string, partitions []uint32, transfers []*ringdv1.Transfer) string {
	text := fmt.Sprintf("%s has %s to rebuild",
		printing.Name(member), printing.Plural(uint32(len(partitions)), "partition"))
	var running, done, left, perSecond float64
	var limits []string
	for _, t := range transfers {
		takesPart := t.GetFrom() == member || t.GetTo() == member
		if takesPart && slices.Contains(partitions, t.GetPartition()) && hasEstimate(t) {
			running++
			if t.GetLimit() != "" {
				limits = append(limits, printing.Name(t.GetLimit()))
			}
			done += float64(t.GetItemsDone())
			left += float64(t.GetItemsLeft())
			perSecond += float64(t.GetItemsDone()) / t.GetSeconds()
		}
	}
	if running == 0 {
		return text
	}
	waiting := max(0, float64(len(partitions))-running)
	left += waiting * (done + left) / running
	text = fmt.Sprintf("%s: about %.0f keys and %s left", text, left, printing.Span(left/perSecond))
	if len(limits) == 0 {
		return text
	}
	slices.Sort(limits)
	return text + ", limited by " + strings.Join(slices.Compact(limits), " and ")
}

// hasEstimate reports whether the time that a transfer has left can be estimated.
func hasEstimate(t *ringdv1.Transfer) bool {
	return t.GetItemsLeft() > 0 && t.GetItemsDone() > 0 && t.GetSeconds() > 0
}

// itemsExpected estimates the total number of objects that transfer t will send.
func itemsExpected(t *ringdv1.Transfer) uint64 {
	if t.GetItemsLeft() == 0 {
		return t.GetItemsTotal()
	}
	return t.GetItemsDone() + t.GetItemsLeft()
}
