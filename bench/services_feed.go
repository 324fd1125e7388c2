package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringd/ringd/bench/internal/figures"
	"github.com/ringd/ringd/bench/internal/stores"
	"github.com/ringd/ringd/client"
)

// The names of the buckets that the table "feed" compares.
const (
	withoutFeed = "no feed"
	unreadFeed  = "feed, no reader"
	readFeed    = "feed, one reader"
)

var feedNames = []string{withoutFeed, unreadFeed, readFeed}

// readerDelay is the name under which a round holds the delays of the reader, as p50 and p99 of a sample.
const readerDelay = "reader"

// feedRetention is so long that nothing leaves a feed because of its age during a run.
const feedRetention = time.Hour

// feedTurn is one measurement that all buckets make.
type feedTurn struct {
	newKeys bool // whether each put creates a key
	writers int
}

func (t feedTurn) act() string {
	if t.newKeys {
		return "new keys"
	}
	return "overwrites"
}

// feedRound holds the results of all buckets in all turns.
type feedRound map[feedTurn]map[string]sample

// feedBucket is a bucket in a cluster of its own. If the buckets shared a cluster, the puts without a feed would pay for
// the compaction of the feeds.
type feedBucket struct {
	name    string
	cluster *stores.RingdCluster
	bucket  *client.Bucket
	keys    int          // how many keys are overwritten
	created atomic.Int64 // how many further keys were created
}

// feed starts the clusters of the table "feed", and measures them.
func (c *servicesConfig) feed(ctx context.Context, dir string) (string, error) {
	var all []*feedBucket
	for i, name := range feedNames {
		fmt.Fprintf(c.progress, "starting and filling a cluster: %s\n", name)
		cluster, err := startMembers(ctx, dir, fmt.Sprint(feedTable, i))
		if err != nil {
			return "", err
		}
		defer cluster.Close()
		b := &feedBucket{name: name, cluster: cluster, keys: c.feedKeys}
		if err := b.fill(ctx); err != nil {
			return "", fmt.Errorf("%s: %w", name, err)
		}
		all = append(all, b)
	}
	if err := settle(ctx, all[len(all)-1].cluster.Pids()); err != nil {
		return "", err
	}
	var rounds []feedRound
	for i := range c.rounds {
		one := make(feedRound)
		for _, t := range c.feedTurns() {
			one[t] = make(map[string]sample)
			for _, b := range orderOfRound(i, all) {
				if err := b.measure(ctx, t, c.feedTime, one[t]); err != nil {
					return c.feedResults(rounds), fmt.Errorf("%s, %s: %w", b.name, t.act(), err)
				}
				fmt.Fprintf(c.progress, "round %d of %d, %d writers, %s: %s %s/s\n", i+1, c.rounds, t.writers, t.act(), b.name, figures.Number(one[t][b.name].perSecond))
			}
		}
		rounds = append(rounds, one)
	}
	return c.feedResults(rounds), nil
}

func (c *servicesConfig) feedTurns() []feedTurn {
	var all []feedTurn
	for _, newKeys := range []bool{false, true} {
		for _, writers := range c.feedWriters {
			all = append(all, feedTurn{newKeys, writers})
		}
	}
	return all
}

// fill creates the bucket, and writes the keys that the turns overwrite.
func (b *feedBucket) fill(ctx context.Context) (err error) {
	retention := feedRetention
	if b.name == withoutFeed {
		retention = 0
	}
	if b.bucket, err = b.cluster.CreateBucket(ctx, retention); err != nil {
		return err
	}
	return forEach(ctx, b.keys, fillWorkers, func(ctx context.Context, i int) error {
		_, err := b.put(ctx, i)
		return err
	})
}

// started is the time from which the stamps of writes count.
var started = time.Now()

// write is one put. Its stamp says when it began, and is at the beginning of its value.
type write struct {
	key   string
	stamp time.Duration
}

func (b *feedBucket) put(ctx context.Context, key int) (write, error) {
	w, value := write{numberedKey(key), time.Since(started)}, randomValue()
	binary.BigEndian.PutUint64(value, uint64(w.stamp))
	_, err := b.bucket.Put(ctx, w.key, value)
	return w, err
}

// measure makes one turn that lasts for d, and adds its results to into.
func (b *feedBucket) measure(ctx context.Context, t feedTurn, d time.Duration, into map[string]sample) (err error) {
	var reader *feedReader
	if b.name == readFeed {
		if reader, err = follow(ctx, b.cluster.Client, b.bucket); err != nil {
			return err
		}
		defer reader.stop()
	}
	written := make([][]write, t.writers)
	into[b.name], err = drive(ctx, b.cluster.Pids(), stores.Bucket{}.Failure, t.writers, d, func(writer, n int) error {
		key := n%(b.keys/t.writers)*t.writers + writer
		if t.newKeys {
			key = b.keys + int(b.created.Add(1))
		}
		w, err := b.put(ctx, key)
		if err == nil {
			written[writer] = append(written[writer], w)
		}
		return err
	})
	if err != nil || reader == nil {
		return err
	}
	if err := reader.await(slices.Concat(written...)); err != nil {
		return err
	}
	into[readerDelay] = reader.delays()
	return nil
}

// feedResults returns the results of rounds as Markdown.
func (c *servicesConfig) feedResults(rounds []feedRound) string {
	if len(rounds) == 0 {
		return ""
	}
	absolute := figures.Table{Head: append([]string{"puts", "in flight", "bucket type", "puts/s"}, sampleHead...)}
	relative := figures.Table{Head: []string{"puts", "in flight", "bucket type", "per second", "per processor time"}}
	delays := figures.Table{Head: []string{"puts", "in flight", "p50, ms", "p99, ms"}}
	for _, t := range c.feedTurns() {
		turn := []string{t.act(), fmt.Sprint(t.writers)}
		for _, name := range feedNames {
			absolute.Add(slices.Concat(turn, []string{name}, sampleCells(rounds, t, name))...)
			if name != withoutFeed {
				relative.Add(slices.Concat(turn, []string{name}, ratioCells(rounds, t, name, withoutFeed))...)
			}
		}
		delays.Add(append(turn,
			figures.Of(values(rounds, t, readerDelay, func(s sample) float64 { return s.p50 })).String(),
			figures.Of(values(rounds, t, readerDelay, func(s sample) float64 { return s.p99 })).String())...)
	}
	return fmt.Sprintf(`
### Puts with a change feed
Each bucket type has last_write_wins, and a cluster of three members of its own. Values have %d B. Overwrites go to %s keys. The retention is longer than the run.
Rounds: %d, with turns of %v. Each figure is their median, with the lowest and the highest in brackets.
The column µs has the members' processor time for one put. The reader shares a process with the writers, and its own processor time is left out.

%s
Puts with a feed as a multiple of those without one, in the same round. The aim is at least 0.85 per second.

%s
The time from the beginning of a put until the reader has its event. After each turn, the reader had the last write of every key.

%s%s`, strictValueBytes, figures.Number(float64(c.feedKeys)), len(rounds), c.feedTime, absolute.String(), relative.String(), delays.String(), failures(rounds))
}
