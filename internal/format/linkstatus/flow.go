// Package linkstatus interprets the status of links between sites, so that ringctl, metrics and alarms agree on it.
package linkstatus

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// Flow is one direction of one bucket type of a link.
type Flow struct {
	*ringdv1.LinkFlow
	Site       string
	Type       *ringdv1.LinkedType
	IsOutgoing bool
}

// Flows returns the flows of the links, in their order.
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

// IsUp reports whether all keys of a type have a connection to the other site.
func IsUp(t *ringdv1.LinkedType) bool { return t.CellsConnected == t.Cells }

// Diverged is part of each error which says that a site has lost data, and that a person has to choose between the sites. It is a
// text because errors cross lines and members of any release as texts.
const Diverged = "the histories of the sites have diverged"

// State sums a flow up.
type State string

// The states. If several apply, the first one counts.
const (
	Stopped    State = "stopped"     // until a person chooses between the data of the sites
	Down       State = "down"        // some cells are not connected
	Failing    State = "failing"     // some cells can't be read or stored
	FirstCopy  State = "first copy"  // the receiver has never had all keys
	CatchingUp State = "catching up" // after an interruption
	Following  State = "following"   // writes are sent as they happen
)

// State returns the flow's state.
func (f Flow) State() State {
	switch {
	case strings.Contains(f.Type.Error, Diverged), f.CellsFailing > 0 && strings.Contains(f.Error, Diverged):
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

// Name returns words such as "carts to west".
func (f Flow) Name() string {
	if f.IsOutgoing {
		return f.Type.BucketType + " to " + f.Site
	}
	return f.Type.BucketType + " from " + f.Site
}

// Problem says why the flow is down or failing. It is empty if this site knows of no reason.
func (f Flow) Problem() string { return cmp.Or(f.Type.Error, f.Error) }

// Differences returns words such as "3 keys differ".
func (f Flow) Differences() string {
	if f.KeysDiffering == 1 {
		return "1 key differs"
	}
	return fmt.Sprintf("%d keys differ", f.KeysDiffering)
}

// Copied returns the share of the cells that have caught up since they were connected.
func (f Flow) Copied() float64 { return float64(f.CellsCopied) / float64(max(f.Type.Cells, 1)) }

// SinceCompared returns the time in which all keys were compared, or false if some never were.
func (f Flow) SinceCompared(now time.Time) (time.Duration, bool) {
	return max(now.Sub(f.ComparedAt.AsTime()), 0), f.ComparedAt != nil
}
