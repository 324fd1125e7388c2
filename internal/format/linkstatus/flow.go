// Package linkstatus interprets the status of links between sites, so that ringctl, metrics and alarms agree on it.
package linkstatus

import (
	"cmp"
	"fmt"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/format/knownerror"
)

// Flow is the replication of one bucket type over a link, in one direction.
type Flow struct {
	*ringdv1.LinkFlow
	Site       string
	Type       *ringdv1.LinkedType
	IsOutgoing bool
}

// Flows returns a Flow for each bucket type and direction of the given links, in the order of the
// links.
func Flows(links []*ringdv1.SiteLink) (all []Flow) {
	for _, link := range links {
		for _, t := range link.Types {
			if t.Outgoing != nil {
				all = append(all, Flow{LinkFlow: t.Outgoing, Site: link.Site, Type: t, IsOutgoing: true})
			}
			if t.Incoming != nil {
				all = append(all, Flow{LinkFlow: t.Incoming, Site: link.Site, Type: t})
			}
		}
	}
	return all
}

// IsUp reports whether replication to the other site is connected for all of t's cells (subsets of
// its keys).
func IsUp(t *ringdv1.LinkedType) bool { return t.CellsConnected == t.Cells }

// State is a summary of how a flow is doing.
type State string

// The states of a Flow. If several apply, the first one listed wins.
const (
	Stopped    State = "stopped"     // the sites have diverged, and a person has to choose between them
	Down       State = "down"        // replication is disconnected for at least part of the keys
	Failing    State = "failing"     // reading or storing fails for at least part of the keys
	FirstCopy  State = "first copy"  // the receiving site has not yet completed its initial copy of the keys
	CatchingUp State = "catching up" // the receiver is getting the writes that it missed during an interruption
	Following  State = "following"   // writes are sent as they happen
)

// State returns the flow's state.
func (f Flow) State() State {
	switch {
	case hasDiverged(f.Type.Diverged, f.Type.Error), f.CellsFailing > 0 && hasDiverged(f.Diverged, f.Error):
		return Stopped
	case !IsUp(f.Type):
		return Down
	case f.CellsFailing > 0:
		return Failing
	case f.FirstCopy:
		return FirstCopy
	case f.CellsCopied < f.Type.Cells:
		return CatchingUp
	}
	return Following
}

// hasDiverged also reads the text of the problem, because it may come from an older member or site.
func hasDiverged(isMarked bool, problem string) bool {
	return isMarked || knownerror.Diverged.Matches("", problem)
}

// Name returns a label with the bucket type, direction and site, such as "carts to west".
func (f Flow) Name() string {
	if f.IsOutgoing {
		return f.Type.BucketType + " to " + f.Site
	}
	return f.Type.BucketType + " from " + f.Site
}

// Problem says why the flow is down or failing. It is empty if this site knows of no reason.
func (f Flow) Problem() string { return cmp.Or(f.Type.Error, f.Error) }

// Differences describes how many keys differ between the sites, as in "3 keys differ".
func (f Flow) Differences() string {
	if f.KeysDiffering == 1 {
		return "1 key differs"
	}
	return fmt.Sprintf("%d keys differ", f.KeysDiffering)
}

// Copied returns the fraction, from 0 to 1, of cells (subsets of the keys) that have caught up
// since connecting to the other site.
func (f Flow) Copied() float64 { return float64(f.CellsCopied) / float64(max(f.Type.Cells, 1)) }

// SinceCompared returns how long ago the least recently compared keys were compared with the other
// site. It returns false if some keys have never been compared.
func (f Flow) SinceCompared(now time.Time) (time.Duration, bool) {
	return max(now.Sub(f.ComparedAt.AsTime()), 0), f.ComparedAt != nil
}
