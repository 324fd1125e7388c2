//go:build nightly

package backups

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

var (
	seed   = flag.Uint64("backups.seed", 0, "decides the writes, changes and faults of TestModel; 0 draws one")
	rounds = flag.Int("backups.rounds", 18, "how many backups TestModel makes after the first")
)

// unknownMax is how many keys may go unjudged because a write has failed. A majority of the members is always up.
const unknownMax = 20

// history is a run of TestModel. It does one thing at a time, so the model knows exactly what each backup has to hold.
type history struct {
	*cluster
	site      *cluster // the other site; nil before the first link
	random    *rand.Rand
	model     *model
	snapshots []snapshot
	values    int             // how many values were made
	separated map[string]bool // the bucket types that have a separator
}

func TestModel(t *testing.T) {
	t.Parallel()
	seed := cmp.Or(*seed, rand.Uint64())
	t.Logf("-backups.seed %d", seed)
	h := &history{cluster: startSource(t), random: rand.New(rand.NewPCG(seed, 0)), model: newModel(), separated: make(map[string]bool)}
	for _, bt := range bucketTypes {
		if bt.flags != "" {
			h.create(bt)
		}
	}
	for range 3 {
		h.writeSome()
	}
	h.backUpAndJudge(true)

	nextChange := h.shuffled(changes)
	nextFault := h.shuffled(faults)
	for round := range *rounds {
		change, fault := nextChange(), nextFault()
		t.Logf("%s, round %d: %s, and %s", time.Now().Format(time.TimeOnly), round+1, change.name, fault.name)
		change.run(h)
		fault.run(h)
		h.backUpAndJudge(round%len(changes) == len(changes)-1)
		restartKilled(h.Cluster)
	}
	h.judgeOverwrite(pick(h, h.snapshots...))

	verified, err := h.list("verify")
	h.must(err)
	if len(verified.Faults) > 0 {
		t.Errorf("verify finds %s", verified.Faults)
	}
	if *rounds >= len(changes) && !slices.ContainsFunc(h.snapshots, func(s snapshot) bool { return s.Kind != "full" }) {
		t.Error("all backups were full ones")
	}
	t.Logf("%d backups of %d keys, of which %d were not judged", len(h.snapshots), len(h.model.data), len(h.model.unknown))
}

// backUpAndJudge makes a backup, and restores it into an empty cluster. After further writes, it restores it into the live one.
func (h *history) backUpAndJudge(full bool) {
	if full {
		h.administer("settings", "set", "backup_full_every", "1ms")
		defer h.administer("settings", "reset", "backup_full_every")
	}
	b := h.backUp()
	if full || h.hasNewChain() {
		h.model.beginChain()
	}
	s := h.model.snapshot(b)
	h.snapshots = append(h.snapshots, s)
	h.t.Run(fmt.Sprint(b.Number, " ", b.Kind), func(t *testing.T) {
		own := harness{t: t, programs: h.programs, place: h.place}
		empty := own.startCluster(pick(h, 1, 1, 2), pick(h, 2*partitions, 4*partitions))
		empty.restore(b)
		empty.report("in an empty cluster", h.model.compare(empty.readAll(), s.data))
	})
	if h.t.Failed() {
		h.report("the live cluster differs from the model, too", h.model.compare(h.readAll(), s.data))
		h.t.FailNow()
	}
	h.writeSome()
	h.judgeOverwrite(s)
}

// hasNewChain reports whether a full backup has followed the last snapshot.
func (h *history) hasNewChain() bool {
	listed, err := h.list("list")
	h.must(err)
	last := h.snapshots[len(h.snapshots)-1]
	return slices.ContainsFunc(listed.Backups, func(b *backup) bool { return b.Number > last.Number && b.Kind == "full" })
}

func (h *history) judgeOverwrite(s snapshot) {
	h.restore(s.backup, "--overwrite")
	h.report(fmt.Sprint("after --overwrite with ", s.backup), h.model.overwrite(s, h.readAll()))
	if h.t.Failed() {
		h.t.FailNow()
	}
}

// localBuckets returns the buckets that are written at the cluster itself.
func localBuckets() (all []typedBucket) {
	for _, bt := range bucketTypes {
		for _, name := range bucketNames {
			all = append(all, typedBucket{bt, name})
		}
	}
	return all
}

// readAll repeats a read that fails, but none that gets an answer.
func (c *cluster) readAll() readResult {
	r := readResult{data: make(dataset), began: time.Now()}
	for _, b := range append(localBuckets(), remoteBucket) {
		patiently.For(c.t, "a read of "+b.path(""), func(context.Context) error { return b.read(c.running()[0], b, r.data) })
	}
	r.ended = time.Now()
	return r
}

// writeSome writes about a third of all keys.
func (h *history) writeSome() {
	for _, b := range localBuckets() {
		h.write(h.cluster, b, 1+b.keys/4)
	}
}

func (h *history) write(c *cluster, b typedBucket, times int) {
	for range times {
		keys, err := b.write(h, pick(h, c.running()...), b)
		if err == nil {
			continue
		}
		h.t.Logf("no longer judging %v: %v", keys, err)
		for _, k := range keys {
			h.model.unknown[k] = true
		}
		if len(h.model.unknown) > unknownMax {
			h.t.Fatal("too many writes have failed")
		}
	}
}

// newValue returns a number above all earlier ones.
func (h *history) newValue() string {
	h.values++
	return fmt.Sprint(h.values)
}

func (h *history) drawExpiry() int64 {
	if !h.oneIn(4) {
		return 0
	}
	soon := time.Second + time.Duration(h.random.Int64N(int64(expirySoon)))
	return time.Now().Add(pick(h, soon, soon, expiryLate)).UnixMilli()
}

func (h *history) oneIn(n int) bool { return h.random.IntN(n) == 0 }

func pick[T any](h *history, from ...T) T { return from[h.random.IntN(len(from))] }
