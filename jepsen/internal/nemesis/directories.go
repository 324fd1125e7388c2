package nemesis

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"time"

	"github.com/ringd/ringd/internal/testing/process"
	"github.com/ringd/ringd/jepsen/internal/cluster"
	"github.com/ringd/ringd/jepsen/internal/history"
)

// refusedWithin limits how long a member that must not serve may take to say so. If it has neither
// served nor refused by then, that counts as not serving, since it may need other members to learn
// that it must refuse.
const refusedWithin = 20 * time.Second

func directories() []*Nemesis {
	return []*Nemesis{
		{
			Name:     "restore-older-copy",
			Does:     "a member is started on a copy of its directory from before its last start: it has to refuse",
			Start:    restoreOlder,
			Reshapes: true,
		},
		{
			Name:     "wipe-store",
			Does:     "a member loses all it stored while it is down, but not its identity, and has to get it back",
			Start:    wipeStore,
			Reshapes: true,
		},
		{
			Name:     "wipe-rejoin",
			Does:     "a member loses its directory, is refused under its old name, and is replaced by a new one",
			Start:    wipeRejoin,
			Reshapes: true,
		},
	}
}

// claimAlone claims one member whose data will be destroyed. It waits until no other fault destroys
// data. The function that it returns releases the member, and lets the next fault destroy data once
// that is safe. If it doesn't get safe, the returned text says so.
func claimAlone(
	ctx context.Context, c *cluster.Cluster, rng *rand.Rand,
) (*cluster.Member, func(ctx context.Context) string, error) {
	release, err := c.Alone(ctx)
	if err != nil {
		return nil, nil, err
	}
	m := c.Claim(rng, 1)
	if len(m) == 0 {
		release()
		return nil, nil, ErrNobody
	}
	return m[0], func(ctx context.Context) string {
		c.Release(m...)
		// Nobody may destroy more data until the data of this member has as many copies as before.
		if err := c.Copied(ctx); err != nil {
			return fmt.Sprintf("; no more data is taken in this run: %v", err)
		}
		release()
		return ""
	}, nil
}

// mustRefuse starts a member that must refuse to serve.
func mustRefuse(ctx context.Context, m *cluster.Member, why string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, refusedWithin)
	defer cancel()
	err := m.Start(ctx, args...)
	switch {
	case err == nil:
		m.Kill()
		return "", &Breach{Text: fmt.Sprintf("%s served %s", m.Name, why)}
	case errors.Is(err, process.ErrEnded):
		return "refused", nil
	default:
		return "did not serve", nil
	}
}

// mustRefuseOlder starts a member on an older copy of its directory. Only other members can tell it that
// the copy is old, and a member that reaches nobody serves. So if it serves after a start during which its
// packets were dropped, it is started again. It has to refuse at the first start without such a fault.
func mustRefuseOlder(ctx context.Context, c *cluster.Cluster, m *cluster.Member) (string, error) {
	for {
		wasCutOff := func() bool { return false }
		if c.Network() != nil {
			wasCutOff = c.Network().Watch(m.Host)
		}
		said, breach := mustRefuse(ctx, m, "from a copy of its directory that is older than its last start")
		if breach == nil || !wasCutOff() || ctx.Err() != nil {
			return said, breach
		}
	}
}

// restoreOlder starts a member on an older copy of its directory. After the member has refused the
// copy, it gets its own directory back.
func restoreOlder(ctx context.Context, c *cluster.Cluster, rng *rand.Rand) (*Active, error) {
	members := c.Claim(rng, 1)
	if len(members) == 0 {
		return nil, ErrNobody
	}
	m := members[0]
	dir, err := os.MkdirTemp(c.Data(), "copies-of-"+m.Name+"-")
	if err != nil {
		c.Release(m)
		return nil, err
	}
	older, newest := filepath.Join(dir, "older"), filepath.Join(dir, "newest")
	if rng.IntN(2) == 0 {
		m.Kill()
	} else {
		err = m.Stop()
	}
	// The member is started even if the run's time is over, because nobody else would start it.
	if err = errors.Join(err, m.Copy(older), m.Start(context.WithoutCancel(ctx))); err != nil {
		c.Release(m)
		return nil, err
	}
	a := &Active{Fault: history.Fault{Members: []string{m.Name}}}
	a.Heal = func(ctx context.Context) error {
		defer c.Release(m)
		m.Kill()
		switch known, err := startsKnown(older, m.Dir); {
		case err != nil:
			return err
		case known[0] == known[1]:
			// The member was cut off since the copy was made, so no other member can know of its last
			// start.
			a.Detail = "not restored at the end: its start since was never agreed on"
			return errors.Join(m.Start(ctx), os.RemoveAll(dir))
		}
		if err := m.Replace(older, newest); err != nil {
			return err
		}
		said, breach := mustRefuseOlder(ctx, c, m)
		a.Detail = "restored at the end: " + said
		if err := errors.Join(m.Replace(newest, ""), m.Start(ctx), os.RemoveAll(dir)); err != nil {
			return errors.Join(breach, err)
		}
		return breach
	}
	return a, nil
}

// startsKnown returns, for each of a member's directories, how many recorded starts it knows of.
func startsKnown(dirs ...string) ([]int, error) {
	var known []int
	for _, dir := range dirs {
		raw, err := os.ReadFile(filepath.Join(dir, "starts.json"))
		if err != nil {
			return nil, err
		}
		var starts struct{ Count int }
		if err := json.Unmarshal(raw, &starts); err != nil {
			return nil, fmt.Errorf("%s: %w", dir, err)
		}
		known = append(known, starts.Count)
	}
	return known, nil
}

func wipeStore(ctx context.Context, c *cluster.Cluster, rng *rand.Rand) (*Active, error) {
	m, release, err := claimAlone(ctx, c, rng)
	if err != nil {
		return nil, err
	}
	m.Kill()
	if err := m.Wipe("store"); err != nil {
		return nil, errors.Join(err, m.Start(context.WithoutCancel(ctx)))
	}
	a := &Active{Fault: history.Fault{Members: []string{m.Name}, Detail: "down, its store is gone"}}
	a.Heal = func(ctx context.Context) error {
		if err := m.Start(ctx); err != nil {
			return err
		}
		a.Detail += release(ctx)
		return nil
	}
	return a, nil
}

func wipeRejoin(ctx context.Context, c *cluster.Cluster, rng *rand.Rand) (*Active, error) {
	m, release, err := claimAlone(ctx, c, rng)
	if err != nil {
		return nil, err
	}
	m.Kill()
	if err := m.Wipe(""); err != nil {
		return nil, err
	}
	said, err := mustRefuse(ctx, m, "under its name, though its directory had been wiped", c.JoinArgs(m)...)
	if err != nil {
		return nil, err
	}
	m.Gone()
	a := &Active{Fault: history.Fault{Members: []string{m.Name}, Detail: said + " under its old name"}}
	a.Heal = func(ctx context.Context) error {
		by, err := c.Add(ctx)
		if err != nil {
			return err
		}
		a.Members = append(a.Members, by.Name)
		a.Detail += ", replaced by " + by.Name
		if err := c.Commit(ctx, rng, remove(m), join(by)); err != nil {
			return err
		}
		if err := c.Settled(ctx); err != nil {
			return err
		}
		a.Detail += release(ctx)
		return nil
	}
	return a, nil
}
