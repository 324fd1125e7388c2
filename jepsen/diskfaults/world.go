package diskfaults

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/jepsen/internal/cluster"
)

const (
	members    = 3
	partitions = 8
	// addressesEach is the number of loopback addresses of a cluster. One is for a member that joins.
	addressesEach = members + 1

	// doneWithin bounds a wait for a start, an election or a repair. It is generous, for a busy machine.
	doneWithin = 2 * time.Minute
	// answeredWithin bounds the retries of a request that the cluster has to serve.
	answeredWithin = 30 * time.Second
	attemptWithin  = 10 * time.Second
	// The pause between two attempts doubles from pauseMin to pauseMax.
	pauseMin = 125 * time.Millisecond
	pauseMax = 2 * time.Second
)

// world is a cluster and its one client. After a step has failed, all further steps do nothing, so
// that a script needs to check err only at its end.
type world struct {
	ctx     context.Context
	cluster *cluster.Cluster
	ledger  ledger
	rng     *rand.Rand
	err     error
	// beforeAttempt runs before each attempt of a step.
	beforeAttempt func()
}

// newWorld returns a cluster without members. Clusters that run at the same time need different numbers.
func (c Config) newWorld(ctx context.Context, dir string, number int, random rand.Source) *world {
	began := time.Now()
	stopped := cluster.New(cluster.Config{
		Program:      c.Ringd,
		Ringctl:      c.Ringctl,
		Data:         filepath.Join(dir, "data"),
		Logs:         filepath.Join(dir, "logs"),
		FirstAddress: number * addressesEach,
		Members:      members,
		Replicas:     members,
		Partitions:   partitions,
		Args:         []string{"--memory", "512MiB"},
		Since:        func() time.Duration { return time.Since(began) },
	})
	return &world{ctx: ctx, cluster: stopped, rng: rand.New(random), beforeAttempt: func() {}}
}

// do runs a step once.
func (w *world) do(what string, step func(context.Context) error) {
	if w.err != nil {
		return
	}
	ctx, cancel := context.WithTimeout(w.ctx, doneWithin)
	defer cancel()
	if err := step(ctx); err != nil && w.err == nil {
		w.err = fmt.Errorf("%s, at %v: %w", what, w.cluster.Since().Round(time.Second), err)
	}
}

// retry repeats an attempt until it succeeds or gets a wrong answer, or the time is over.
func (w *world) retry(within time.Duration, attempt func(context.Context) error) error {
	end := time.Now().Add(within)
	for pause := pauseMin; ; pause = min(2*pause, pauseMax) {
		isLast := time.Now().After(end)
		w.beforeAttempt()
		if err := errors.Join(w.err, w.ctx.Err()); err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(w.ctx, attemptWithin)
		err := attempt(ctx)
		cancel()
		if err == nil || errors.Is(err, errWrongAnswer) || isLast {
			return err
		}
		time.Sleep(pause)
	}
}

// await is a step that has to succeed within the given time.
func (w *world) await(what string, within time.Duration, attempt func(context.Context) error) {
	w.do(what, func(context.Context) error { return w.retry(within, attempt) })
}

// start starts healthy members at the same time.
func (w *world) start(some ...*cluster.Member) {
	w.do("starting healthy members", func(ctx context.Context) error {
		return cluster.Together(some, func(m *cluster.Member) error { return m.Start(ctx) })
	})
}

func (w *world) stop(m *cluster.Member) {
	w.do("stopping "+m.Name, func(context.Context) error { return m.Stop() })
}

// awaitLeader waits until the raft log has the starts of the given members, and one of them leads.
// It returns the index of that one.
func (w *world) awaitLeader(some ...*cluster.Member) (index int) {
	w.await("waiting for a leader", doneWithin, func(ctx context.Context) (err error) {
		index, err = findLeader(ctx, some)
		return err
	})
	return index
}

// findLeader makes one attempt of awaitLeader.
func findLeader(ctx context.Context, some []*cluster.Member) (index int, _ error) {
	for _, m := range some {
		s, err := m.Admin().Status(ctx, &ringdv1.StatusRequest{})
		if err != nil {
			return 0, err
		}
		index = slices.IndexFunc(some, func(m *cluster.Member) bool { return m.Name == s.Leader })
		if index < 0 || !s.StartCommitted {
			return 0, fmt.Errorf("%s has the leader %q; its start is committed: %v", m.Name, s.Leader, s.StartCommitted)
		}
	}
	return index, nil
}

// read judges all keys through each of the given members.
func (w *world) read(through ...*cluster.Member) {
	for _, m := range through {
		w.await("reading through "+m.Name, answeredWithin, func(ctx context.Context) error { return w.ledger.check(ctx, m) })
	}
}

// write creates, replaces and deletes keys, and changes objects, through each of the given members.
func (w *world) write(through ...*cluster.Member) {
	for _, m := range through {
		what := "writing through " + m.Name
		for _, keyType := range keyTypes {
			for _, size := range []int{largeBytes, smallBytes, smallBytes} {
				w.await(what, answeredWithin, func(ctx context.Context) error { return w.ledger.create(ctx, m, keyType, size) })
			}
			if w.err != nil {
				return
			}
			for _, version := range []int{w.ledger.next(), 0} {
				e := pick(w.rng, w.ledger.live(keyType))
				w.await(what, answeredWithin, func(ctx context.Context) error { return e.replace(ctx, m, version) })
			}
		}
		w.changeObjects(m)
	}
}

func (w *world) changeState(through *cluster.Member) {
	w.await("creating a bucket type through "+through.Name, doneWithin, func(ctx context.Context) error {
		return w.ledger.createType(ctx, through)
	})
}

// serve demands reads, writes and a change of the cluster state from the given members.
func (w *world) serve(through ...*cluster.Member) {
	w.read(through...)
	w.write(through...)
	w.changeState(through[0])
}

// awaitAgreement waits until all members have the same keys and the same cluster state.
func (w *world) awaitAgreement() {
	w.await("comparing the replicas", doneWithin, w.cluster.WaitWhole)
	w.await("comparing the cluster states", doneWithin, func(ctx context.Context) error {
		names := map[string]string{}
		for _, m := range w.cluster.Members() {
			state, err := w.ledger.describeState(ctx, m)
			if err != nil {
				return err
			}
			names[state] += m.Name
		}
		if len(names) > 1 {
			return fmt.Errorf("they differ: %v", names)
		}
		return nil
	})
}
