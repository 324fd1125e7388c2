package sites

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/jepsen/internal/cluster"
)

const (
	// doomedKeys is the number of keys that are written before the network partition. Each side deletes
	// half of them during it, and they are never written again.
	doomedKeys = 1000
	// At each site, a member is killed after a time of up to killEvery, and stays down for up to killedFor.
	killEvery, killedFor = 40 * time.Second, 6 * time.Second
	// equalWithin is how long the sites may differ after the last write and the last fault.
	equalWithin = 3 * time.Minute
	// anomaliesMax is how many anomalies are printed for a site.
	anomaliesMax = 10
)

// faultScenario is the scenario in which three sites, each linked with the two others, take writes under faults.
type faultScenario struct {
	*linkedSites
	// East stays, west is cut off, and south is wiped.
	east, west, south *site
	random            *rand.Rand
	doomed            []string
	writers           writers

	// The writers and killers run until stop cancels the context working.
	working context.Context
	stop    context.CancelFunc
	running sync.WaitGroup
}

func runFaults(ctx context.Context, w *linkedSites) error {
	sites, err := w.createSites(ctx,
		cluster.SiteConfig{Name: "east", Members: 3, Replicas: 3, Partitions: 32},
		cluster.SiteConfig{Name: "west", Members: 3, Replicas: 2, Partitions: 64},
		cluster.SiteConfig{Name: "south", Members: 2, Replicas: 1, Partitions: 8})
	if err != nil {
		return err
	}
	f := &faultScenario{
		linkedSites: w, east: sites[0], west: sites[1], south: sites[2],
		random: rand.New(rand.NewPCG(w.Seed, 0)), doomed: numbered("doomed", doomedKeys), writers: writers{w: w},
	}
	f.working, f.stop = context.WithCancel(ctx)
	defer f.running.Wait()
	defer f.stop()
	return inOrder(ctx, f.linkAll, f.begin, f.cutWest, f.wipeSouth, f.grow(f.east),
		f.outlastTombstones, f.reunite, f.grow(f.west), f.end, f.judge)
}

func (f *faultScenario) all() []*site { return []*site{f.east, f.west, f.south} }

func (f *faultScenario) newRandom() *rand.Rand {
	return rand.New(rand.NewPCG(f.Seed, f.random.Uint64()))
}

func (f *faultScenario) linkAll(ctx context.Context) error {
	if err := f.east.create(ctx, new(ringdv1.BucketType)); err != nil {
		return err
	}
	return inOrder(ctx, f.west.link(f.east), f.south.link(f.east), f.south.link(f.west),
		f.east.forgetSoon, f.west.forgetSoon, f.south.forgetSoon)
}

func (f *faultScenario) begin(ctx context.Context) error {
	if err := f.writers.replaceAll(ctx, f.south, f.doomed, false); err != nil {
		return err
	}
	if err := f.awaitEqual(ctx); err != nil {
		return err
	}
	for _, s := range f.all() {
		f.work(ctx, s)
	}
	return pause(ctx, f.Time)
}

// work starts the writers and the killer of a site.
func (f *faultScenario) work(ctx context.Context, s *site) {
	for range writersPerSite {
		random := f.newRandom()
		f.running.Go(func() { f.writers.run(f.working, s, random) })
	}
	random := f.newRandom()
	upTo := func(d time.Duration) time.Duration { return time.Duration(random.Int64N(int64(d))) }
	f.running.Go(func() {
		for pause(f.working, upTo(killEvery)) == nil {
			for _, m := range s.Claim(random, 1) {
				f.say("%s of %s is killed", m.Name, s.Name)
				m.Kill()
				_ = pause(f.working, upTo(killedFor)) // the member has to start in any case
				if err := m.Start(ctx); err != nil {
					f.fail("%s of %s does not start: %v", m.Name, s.Name, err)
				}
				s.Release(m)
			}
		}
	})
}

func (f *faultScenario) cutWest(ctx context.Context) error {
	if err := f.cutOff(f.west); err != nil {
		return err
	}
	return errors.Join(
		f.writers.replaceAll(ctx, f.east, f.doomed[:doomedKeys/2], true),
		f.writers.replaceAll(ctx, f.west, f.doomed[doomedKeys/2:], true),
	)
}

// wipeSouth kills south permanently, and links an empty cluster in its place. That one takes writes
// during its first copy.
func (f *faultScenario) wipeSouth(ctx context.Context) error {
	var claimed []*cluster.Member
	members := f.south.config.Members
	err := await(ctx, "the members of south", waitWithin, func(context.Context) error {
		if claimed = append(claimed, f.south.Claim(f.random, members)...); len(claimed) < members {
			return errors.New("a member is down")
		}
		return nil
	})
	if err != nil {
		return err
	}
	for _, m := range claimed {
		m.Kill()
	}
	f.south.isWiped.Store(true)
	f.say("south is wiped")
	founded, err := f.createSites(ctx, f.south.config)
	if err != nil {
		return err
	}
	f.south = founded[0]
	if err := inOrder(ctx, f.south.link(f.east), f.south.forgetSoon); err != nil {
		return err
	}
	f.work(ctx, f.south)
	return nil
}

// grow returns the step in which a member joins a site.
func (f *faultScenario) grow(s *site) scenarioStep {
	return func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, waitWithin)
		defer cancel()
		m, err := s.AddClaimed(ctx)
		if err != nil {
			return err
		}
		defer s.Release(m)
		f.say("%s joins %s", m.Name, s.Name)
		return s.Commit(ctx, f.random, cluster.Change(m, ringdv1.MemberChange_JOIN))
	}
}

// outlastTombstones waits until no site has a trace of the doomed keys that were deleted on its
// side of the network partition.
func (f *faultScenario) outlastTombstones(ctx context.Context) error {
	for _, s := range f.all() {
		deleted := f.doomed[:doomedKeys/2]
		if s == f.west {
			deleted = f.doomed[doomedKeys/2:]
		}
		if err := s.awaitForgotten(ctx, deleted); err != nil {
			return err
		}
		f.say("%s has no tombstones of %d deleted keys that the other side still holds", s.Name, len(deleted))
	}
	return nil
}

func (f *faultScenario) reunite(ctx context.Context) error {
	if err := f.heal(); err != nil {
		return err
	}
	return f.south.link(f.west)(ctx)
}

func (f *faultScenario) end(ctx context.Context) error {
	if err := pause(ctx, f.Time); err != nil {
		return err
	}
	f.stop()
	f.running.Wait()
	f.say("writes and faults have ended")
	ctx, cancel := context.WithTimeout(ctx, waitWithin)
	defer cancel()
	return inOrder(ctx, f.east.WaitServing, f.west.WaitServing, f.south.WaitServing, f.east.Settled, f.west.Settled)
}

func (f *faultScenario) awaitEqual(ctx context.Context) error {
	return await(ctx, "all sites to equal east", equalWithin, func(ctx context.Context) error {
		wanted, err := f.east.read(ctx)
		if err != nil {
			return err
		}
		return checkHold(ctx, wanted, f.west, f.south)
	})
}

func (f *faultScenario) judge(ctx context.Context) error {
	if err := f.awaitEqual(ctx); err != nil {
		f.fail("%v", err)
	} else {
		f.say("all sites are equal")
	}
	ledger := f.writers.ledger()
	for _, s := range f.all() {
		final, err := s.read(ctx)
		if err != nil {
			return err
		}
		anomalies := ledger.judge(final)
		f.say("%s has %d keys, and %d anomalies", s.Name, len(final), len(anomalies))
		for _, anomaly := range anomalies[:min(len(anomalies), anomaliesMax)] {
			f.fail("%s", anomaly)
		}
	}
	acknowledged, deletes, merges := ledger.count()
	f.say("%d of %d writes were acknowledged; %d were deletes, and %d replaced several siblings",
		acknowledged, len(ledger), deletes, merges)
	if !f.hasFailed.Load() && (5*acknowledged < 4*len(ledger) || merges == 0) {
		return errors.New("too little was seen: over a fifth of the writes have no known outcome, or none were concurrent")
	}
	return nil
}
