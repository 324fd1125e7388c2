// Package nemesis breaks a cluster on purpose, in a manner that a seed decides.
package nemesis

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/ringd/ringd/jepsen/internal/cluster"
	"github.com/ringd/ringd/jepsen/internal/history"
	"github.com/ringd/ringd/jepsen/internal/hosts"
	"github.com/ringd/ringd/jepsen/internal/liveness"
)

// Need is something that a nemesis requires of the machine.
type Need string

// The needs.
const (
	// Network requires a network namespace for each member.
	Network Need = "network"
	// FUSE requires that the harness can mount its own file systems below data directories.
	FUSE Need = "fuse"
	// Mount requires that the harness can mount file systems of a given size.
	Mount Need = "mount"
)

// ErrNobody is returned by a nemesis that found no member to break, because other faults have claimed
// them all.
var ErrNobody = errors.New("no member is free to be broken")

// Breach is the error for a broken promise of ringd that a nemesis saw. The run has failed then.
type Breach struct{ Text string }

// Error implements error.
func (b *Breach) Error() string { return b.Text }

// Nemesis is one kind of fault.
type Nemesis struct {
	Name  string
	Does  string // a one-line description
	Needs []Need
	// Prepare, if not nil, is called with each member before its first start.
	Prepare cluster.Hook
	// Tags are the build tags that ringd needs for this fault.
	Tags []string
	// Unfair is set if the fault breaks something that ringd relies on, so that acknowledged writes
	// are lost. If a run with it passes, the harness is failing to detect lost writes. Random mixes
	// leave it out.
	Unfair bool
	// Replicas, if not 0, is the number of replicas that the cluster has to begin with. The fault
	// then can't be mixed with others that have Reshapes set: these count on three replicas, and on
	// their moves not being cancelled.
	Replicas int
	// Reshapes is set if the fault changes the ring, or destroys a member's data.
	Reshapes bool
	// Harmless is set if the nemesis breaks nothing, so that members which serve have to answer all requests.
	Harmless bool
	// Slow is set if the nemesis is slow hardware. It lasts for the whole run, and has no schedule.
	Slow bool
	// Once is set if the fault can only happen once in a run.
	Once bool
	// At and For, if For is not 0, replace the schedule by one fault. It begins after the share At of the run.
	At  float64
	For time.Duration
	// Skips is how many steps of the schedule are left out after each fault.
	Skips int
	// Start breaks something and returns once that has taken effect. If it returns an error, it has
	// undone what it did.
	Start func(ctx context.Context, c *cluster.Cluster, rng *rand.Rand) (*Active, error)
}

// Active is a fault that has begun and was not healed yet.
type Active struct {
	// Fault has Members and Detail set, and Name if that is not the nemesis' own. Heal may add to Detail.
	history.Fault
	// Outages are the periods in which single members do not serve. Heal may add to them.
	Outages liveness.Outages
	// Heal ends the fault. It returns an error if that is not possible, or a [Breach].
	Heal func(ctx context.Context) error
}

// All returns new values of all nemeses. A value keeps the state of one run.
func All() []*Nemesis {
	all := slices.Concat(partitions(), processes(), directories(), memberships(), planned(), raises(), plugged())
	return append(all, inTurn(all))
}

// Parse returns the nemeses of a mix such as "a,b,c". "none" stands for no nemesis.
func Parse(mix string) ([]*Nemesis, error) {
	if mix == "none" {
		return nil, nil
	}
	all := All()
	var list []*Nemesis
	for name := range strings.SplitSeq(mix, ",") {
		i := slices.IndexFunc(all, func(n *Nemesis) bool { return n.Name == name })
		if i < 0 {
			return nil, fmt.Errorf("there is no nemesis %q: \"jepsen list\" names them", name)
		}
		if slices.Contains(list, all[i]) {
			return nil, fmt.Errorf("nemesis %q is named twice", name)
		}
		for _, other := range list {
			if other.Reshapes && all[i].Reshapes && other.Replicas+all[i].Replicas > 0 {
				return nil, fmt.Errorf("the nemeses %s and %s can't be mixed: the simulation covers that",
					other.Name, name)
			}
		}
		list = append(list, all[i])
	}
	if AreSlow(list) && !AreHarmless(list) {
		return nil, errors.New("slow-disks and narrow-links can't be mixed with faults, whose clients don't wait: use disk-slow or link-slow")
	}
	return list, nil
}

// AreHarmless reports whether no nemesis of a mix breaks anything.
func AreHarmless(mix []*Nemesis) bool {
	return !slices.ContainsFunc(mix, func(n *Nemesis) bool { return !n.Harmless })
}

// AreSlow reports whether a mix has slow hardware.
func AreSlow(mix []*Nemesis) bool {
	return slices.ContainsFunc(mix, func(n *Nemesis) bool { return n.Slow })
}

// Missing returns what the nemesis needs and this machine does not have, or "".
func (n *Nemesis) Missing(loopback bool) string {
	for _, need := range n.Needs {
		switch {
		case need == Network && loopback:
			return "members on hosts of their own: run it as root, with ip and nft"
		case need != Network:
			if err := hosts.Root(); err != nil {
				return string(need) + ": " + err.Error()
			}
		}
	}
	return ""
}

func names(members []*cluster.Member) []string {
	var list []string
	for _, m := range members {
		list = append(list, m.Name)
	}
	slices.Sort(list)
	return list
}

// upTo returns a random number from 1 to n.
func upTo(rng *rand.Rand, n int) int { return 1 + rng.IntN(n) }
