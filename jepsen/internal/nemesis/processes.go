package nemesis

import (
	"context"
	"errors"
	"math/rand/v2"

	"github.com/ringd/ringd/jepsen/internal/cluster"
	"github.com/ringd/ringd/jepsen/internal/history"
)

func processes() []*Nemesis {
	return []*Nemesis{
		kill("kill-one", "a member is killed (SIGKILL), and started again", func(*rand.Rand, int) int { return 1 }),
		kill("kill", "one member or several are killed, never a majority", func(rng *rand.Rand, n int) int {
			return upTo(rng, (n-1)/2)
		}),
		kill("kill-all", "all members are killed at once", func(_ *rand.Rand, n int) int { return n }),
		pause(),
		rolling(),
	}
}

func kill(name, does string, count func(*rand.Rand, int) int) *Nemesis {
	return &Nemesis{
		Name: name, Does: does,
		Start: func(_ context.Context, c *cluster.Cluster, rng *rand.Rand) (*Active, error) {
			members := c.Claim(rng, count(rng, len(c.Members())))
			if len(members) == 0 {
				return nil, ErrNobody
			}
			cluster.Together(members, func(m *cluster.Member) error { m.Kill(); return nil })
			return &Active{
				Fault: history.Fault{Members: names(members)},
				Heal: func(ctx context.Context) error {
					defer c.Release(members...)
					return cluster.Together(members, func(m *cluster.Member) error { return m.Start(ctx) })
				},
			}, nil
		},
	}
}

// together calls do for all members at the same time.
func pause() *Nemesis {
	return &Nemesis{
		Name: "pause", Does: "members stand still (SIGSTOP), never a majority, and go on where they were",
		Start: func(_ context.Context, c *cluster.Cluster, rng *rand.Rand) (*Active, error) {
			members := c.Claim(rng, upTo(rng, (len(c.Members())-1)/2))
			if len(members) == 0 {
				return nil, ErrNobody
			}
			heal := func(context.Context) error {
				defer c.Release(members...)
				return cluster.Together(members, (*cluster.Member).Resume)
			}
			if err := cluster.Together(members, (*cluster.Member).Pause); err != nil {
				return nil, errors.Join(err, heal(context.Background()))
			}
			return &Active{Fault: history.Fault{Members: names(members)}, Heal: heal}, nil
		},
	}
}

// rolling restarts one random member after the other until the fault is healed.
func rolling() *Nemesis {
	return &Nemesis{
		Name: "restart-rolling", Does: "one member after the other is stopped cleanly and started again",
		Start: func(_ context.Context, c *cluster.Cluster, rng *rand.Rand) (*Active, error) {
			a := &Active{}
			var restarted []string
			stop := background(func(ctx context.Context) error {
				for ctx.Err() == nil {
					m := c.Claim(rng, 1)
					if len(m) == 0 {
						return ErrNobody
					}
					restarted = append(restarted, m[0].Name)
					// The member is started again even if the fault ends meanwhile.
					starting, cancel := context.WithTimeout(context.WithoutCancel(ctx), startWithin)
					err := errors.Join(m[0].Stop(), m[0].Start(starting))
					cancel()
					c.Release(m...)
					if err != nil {
						return err
					}
				}
				return nil
			})
			a.Heal = func(ctx context.Context) error {
				err := stop(ctx)
				a.Members = restarted
				a.Detail = "in this order"
				if errors.Is(err, ErrNobody) {
					a.Detail += ", until all were others' to break"
					err = nil
				}
				return err
			}
			return a, nil
		},
	}
}
