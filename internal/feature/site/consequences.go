package site

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/feature/site/home"
	"github.com/ringd/ringd/replica"
)

// homeWrites names, for messages, the kind of writes that only the home site of t accepts.
func homeWrites(t replica.BucketType) string {
	if t.Linearizable {
		return "writes"
	}
	return "exactly-once increments"
}

func consequencesOfDemotion(clusterState *state.State, t replica.BucketType) []string {
	all := []string{
		fmt.Sprintf("This site refuses %s to bucket type %q. Promote another site, unless one is the home already.",
			homeWrites(t), t.Name),
	}
	if !t.Linearizable {
		return all
	}
	when := "you link the type again"
	for _, site := range clusterState.SitesOf(t.Name) {
		if clusterState.Links[site].Types[t.Name].Direction.Receives {
			when = fmt.Sprintf("site %q is the home and is connected, which may be at once", site)
		}
	}
	all = append(all,
		fmt.Sprintf("This site's keys stay until %s. They are then replaced by those of the new home.", when))
	if t.Sharing.Handover.Stage == replica.HandoverDeposed {
		return append(all,
			"Another site was promoted without a handover. The writes that only this site has are then lost: export them first.")
	}
	return append(all,
		"Unless the new home takes over by a handover, the writes that only this site has are then lost.")
}

// losses describes, for the operator, which writes a promotion may lose.
func (h promotionPlan) losses() []string {
	writes := homeWrites(h.bucketType)
	if h.Verdict == home.Forced {
		all := []string{"This promotion is forced: no site has granted a handover.", h.forcedLoss()}
		if h.bucketType.Linearizable {
			all = append(all, "The last transactions may be incomplete: this site may have only some of their writes.")
		}
		return append(all,
			fmt.Sprintf("If another site is still the home, it keeps taking %s until it hears of this promotion, and those may be lost too: keep clients away from it, and demote it.", writes))
	}
	has := fmt.Sprintf("site has the %s that site %q took until it was demoted", writes, h.With.Name)
	if h.Verdict == home.CallOff {
		has = "site is the last home of which the linked sites know, and its move is called off"
	}
	unknown := fmt.Sprintf("If a site was promoted by force, the %s that it took are missing here, and may be lost.",
		writes)
	switch {
	case len(h.others) == 0:
		return []string{"This site was demoted, and the type has no link. " + unknown}
	case !h.IsConfirmed:
		return []string{"This " + has + ".", fmt.Sprintf("No answer has come from %s. %s", namesOf(h.Silent), unknown)}
	case h.Verdict == home.Handover && !h.bucketType.Linearizable:
		// Replication reads from only one owner of each partition, and that owner may not have received
		// every increment yet.
		return []string{
			fmt.Sprintf("Nothing is lost if the link stays up: %s that are still on their way from site %q count when they arrive.", writes, h.With.Name),
		}
	}
	return []string{"Nothing is lost: this " + has + "."}
}

func (h promotionPlan) summary() string { return strings.Join(h.losses(), " ") }

func (h promotionPlan) forcedLoss() string {
	writes, site := homeWrites(h.bucketType), h.source.Name
	switch {
	case h.With.HasDiverged:
		return fmt.Sprintf("One of the sites has lost data, and their link has stopped. The %s that only site %q has may be lost, of any age.", writes, h.With.Name)
	case h.flow == nil:
		return fmt.Sprintf("No link brings the type to this site. All %s that only other sites have may be lost.",
			writes)
	case h.flow.FirstCopy:
		return fmt.Sprintf("The first copy from site %q has not ended, so %s of any age may be lost.", site, writes)
	case h.source.IsCopied:
		return fmt.Sprintf("This site has the %s that site %q took until it was demoted. If any site has been the home since, its %[1]s may be lost.", writes, site)
	}
	// Add the longest time for which a dead connection can go unnoticed, in any release.
	lag := h.flow.Lag.AsDuration() + silenceMax + tickEvery
	return fmt.Sprintf("The %s that have reached site %q in the last %v may be lost, and so may all that had not reached all its replicas.",
		writes, site, lag.Truncate(time.Second)+time.Second)
}

// namesOf formats a list of sites for a message, abbreviating a long list.
func namesOf(sites []string) string {
	const shownMax = 5
	var names []string
	for _, name := range sites[:min(len(sites), shownMax)] {
		names = append(names, "site "+strconv.Quote(name))
	}
	if len(sites) > shownMax {
		names = append(names, fmt.Sprint("and ", len(sites)-shownMax, " more"))
	}
	return strings.Join(names, ", ")
}
