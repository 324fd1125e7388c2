package nemesis

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"github.com/ringd/ringd/jepsen/internal/cluster"
	"github.com/ringd/ringd/jepsen/internal/history"
	"github.com/ringd/ringd/jepsen/internal/hosts"
)

// partitionFunc chooses a network partition of n members. It returns the broken links as pairs of indexes
// (from, to), and a description.
type partitionFunc func(rng *rand.Rand, n int) (pairs [][2]int, detail string)

func partitions() []*Nemesis {
	return []*Nemesis{
		cut("partition-one", "one member is cut off from all others", one),
		cut("partition-halves", "the members are cut into two parts, of which one has a majority", halves),
		cut("partition-majorities-ring", "every member sees a majority, and no two the same", majoritiesRing),
		cut("bridge", "two parts that see one member in common, and not each other", bridge),
		cut("one-way", "a part hears nothing of the others, who hear it", oneWay),
		longPartition(),
		flapping(),
		loss(),
	}
}

// longPartition outlasts the shortest time for which an entity remembers calls.
func longPartition() *Nemesis {
	n := cut("partition-long", "as partition-halves, but once, and for 100 seconds", halves)
	n.At = 0.1
	n.For = 100 * time.Second
	return n
}

func one(rng *rand.Rand, n int) ([][2]int, string) { return parts(rng.Perm(n), 1) }

func halves(rng *rand.Rand, n int) ([][2]int, string) { return parts(rng.Perm(n), n/2) }

// parts cuts the first k members off from the others.
func parts(members []int, k int) ([][2]int, string) {
	return both(members[:k], members[k:]), fmt.Sprintf("%s | %s", list(members[:k]), list(members[k:]))
}

func majoritiesRing(rng *rand.Rand, n int) ([][2]int, string) {
	ring := rng.Perm(n)
	reach := n / 4 // how many neighbours a member sees on either side
	if 2*reach+1 <= n/2 {
		reach++
	}
	var pairs [][2]int
	for i, a := range ring {
		for j, b := range ring {
			if d := min((i-j+n)%n, (j-i+n)%n); d > reach {
				pairs = append(pairs, [2]int{a, b})
			}
		}
	}
	return pairs, "ring " + list(ring)
}

func bridge(rng *rand.Rand, n int) ([][2]int, string) {
	members := rng.Perm(n)
	middle, others := members[:1], members[1:]
	k := len(others) / 2
	return both(others[:k], others[k:]), fmt.Sprintf("%s | %s, both see %s",
		list(others[:k]), list(others[k:]), list(middle))
}

func oneWay(rng *rand.Rand, n int) ([][2]int, string) {
	members := rng.Perm(n)
	k := upTo(rng, n/2)
	deaf, others := members[:k], members[k:]
	if rng.IntN(2) == 0 {
		deaf, others = others, deaf
	}
	return directed(others, deaf), fmt.Sprintf("%s hears nothing of %s", list(deaf), list(others))
}

func both(one, other []int) [][2]int { return append(directed(one, other), directed(other, one)...) }

func directed(from, to []int) [][2]int {
	var pairs [][2]int
	for _, a := range from {
		for _, b := range to {
			pairs = append(pairs, [2]int{a, b})
		}
	}
	return pairs
}

// list formats member indexes as placeholders, which the function named later replaces by names.
func list(members []int) string {
	var s []string
	for _, i := range members {
		s = append(s, fmt.Sprintf("<%d>", i))
	}
	return strings.Join(s, " ")
}

func named(detail string, members []*cluster.Member) string {
	for i, m := range members {
		detail = strings.ReplaceAll(detail, fmt.Sprintf("<%d>", i), m.Name)
	}
	return detail
}

func pairsOf(pairs [][2]int, members []*cluster.Member) []hosts.Pair {
	var list []hosts.Pair
	for _, p := range pairs {
		list = append(list, hosts.Pair{From: members[p[0]].Host, To: members[p[1]].Host})
	}
	return list
}

// partitionOf returns the record of the network partition that a partitionFunc has chosen.
func partitionOf(pairs [][2]int, detail string, members []*cluster.Member) history.Fault {
	f := history.Fault{Members: names(members), Detail: named(detail, members)}
	for _, p := range pairs {
		f.Cut = append(f.Cut, [2]string{members[p[0]].Name, members[p[1]].Name})
	}
	return f
}

func cut(name, does string, g partitionFunc) *Nemesis {
	return &Nemesis{
		Name: name, Does: does, Needs: []Need{Network},
		Start: func(_ context.Context, c *cluster.Cluster, rng *rand.Rand) (*Active, error) {
			members := c.Members()
			pairs, detail := g(rng, len(members))
			links := pairsOf(pairs, members)
			if clients := c.ClientHosts(); len(clients) > 0 {
				more, alone, beside := cutClients(rng, clients, hostsOf(rng.Perm(len(members)), members), links)
				links = append(links, more...)
				detail += fmt.Sprintf("; %d clients reach no member, %d only what one member reaches", alone, beside)
			}
			f, err := c.Network().Cut(links)
			if err != nil {
				return nil, err
			}
			return &Active{
				Fault: partitionOf(pairs, detail, members),
				Heal:  func(context.Context) error { return f.Heal() },
			}, nil
		},
	}
}

// cutClients returns the links that clients lose together with the members' links in cut. On
// average, a quarter of the clients is alone: they reach no member. Another quarter is beside a
// random member, and loses the links that it loses.
func cutClients(
	rng *rand.Rand, clients, members []*hosts.Host, cut []hosts.Pair,
) (links []hosts.Pair, alone, beside int) {
	for _, client := range clients {
		switch rng.IntN(4) {
		case 0:
			alone++
			links = append(links, hosts.Between([]*hosts.Host{client}, members)...)
		case 1:
			beside++
			member := members[rng.IntN(len(members))]
			for _, p := range cut {
				switch member {
				case p.From:
					links = append(links, hosts.Pair{From: client, To: p.To})
				case p.To:
					links = append(links, hosts.Pair{From: p.From, To: client})
				}
			}
		}
	}
	return links, alone, beside
}

// flapping cuts links and heals them, faster than members can be certain that another one is gone.
func flapping() *Nemesis {
	const least, most = 100 * time.Millisecond, 1500 * time.Millisecond
	return &Nemesis{
		Name:  "flapping",
		Does:  "a part is cut off and back again, several times a second to once in three",
		Needs: []Need{Network},
		Start: func(_ context.Context, c *cluster.Cluster, rng *rand.Rand) (*Active, error) {
			members := c.Members()
			pairs, detail := parts(rng.Perm(len(members)), upTo(rng, len(members)/2))
			a := &Active{Fault: partitionOf(pairs, detail, members)}
			times := 0
			stop := background(func(ctx context.Context) error {
				for ctx.Err() == nil {
					f, err := c.Network().Cut(pairsOf(pairs, members))
					if err != nil {
						return err
					}
					times++
					sleep(ctx, between(rng, least, most))
					if err := f.Heal(); err != nil {
						return err
					}
					sleep(ctx, between(rng, least, most))
				}
				return nil
			})
			a.Heal = func(ctx context.Context) error {
				err := stop(ctx)
				a.Detail += fmt.Sprintf(", %d times", times)
				return err
			}
			return a, nil
		},
	}
}

func loss() *Nemesis {
	const percentMax = 30 // TCP still gets through
	return &Nemesis{
		Name: "loss", Does: "packets are lost at random, between all members or between some", Needs: []Need{Network},
		Start: func(_ context.Context, c *cluster.Cluster, rng *rand.Rand) (*Active, error) {
			members := c.Members()
			percent := upTo(rng, percentMax)
			all := rng.Perm(len(members))
			pairs, detail := both(all, all), "between all"
			if rng.IntN(2) == 0 {
				pairs, detail = parts(all, upTo(rng, len(all)/2))
			}
			f, err := c.Network().Lose(pairsOf(pairs, members), percent)
			if err != nil {
				return nil, err
			}
			return &Active{
				Fault: history.Fault{
					Members: names(members),
					Detail:  fmt.Sprintf("%d%% %s", percent, named(detail, members)),
				},
				Heal: func(context.Context) error { return f.Heal() },
			}, nil
		},
	}
}

// background starts run in a goroutine. The returned function stops it and returns its error.
func background(run func(ctx context.Context) error) func(context.Context) error {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	var err error
	running.Go(func() { err = run(ctx) })
	return func(context.Context) error {
		cancel()
		running.Wait()
		return err
	}
}
