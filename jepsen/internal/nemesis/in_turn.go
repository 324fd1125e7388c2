package nemesis

import (
	"context"
	"math/rand/v2"
	"slices"

	"github.com/ringd/ringd/jepsen/internal/cluster"
)

// turns are the faults of the nemesis "in-turn".
var turns = []string{"kill-one", "disk-lose-unsynced", "pause", "partition-one", "bridge", "one-way"}

// inTurn returns a nemesis that makes one fault at a time, drawn from those of all that turns names. In a mix
// they would overlap, and a cluster of three would hardly ever have a majority.
func inTurn(all []*Nemesis) *Nemesis {
	faults := slices.DeleteFunc(slices.Clone(all), func(n *Nemesis) bool { return !slices.Contains(turns, n.Name) })
	return &Nemesis{
		Name:    "in-turn",
		Does:    "a kill, a power loss, a pause or a network partition, one at a time",
		Needs:   []Need{Network, FUSE},
		Prepare: faults[slices.IndexFunc(faults, func(n *Nemesis) bool { return n.Prepare != nil })].Prepare,
		Start: func(ctx context.Context, c *cluster.Cluster, rng *rand.Rand) (*Active, error) {
			n := faults[rng.IntN(len(faults))]
			a, err := n.Start(ctx, c, rng)
			if err == nil {
				a.Name = n.Name
			}
			return a, err
		},
	}
}
