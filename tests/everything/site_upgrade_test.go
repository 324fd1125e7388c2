package everything

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// upgradingSite is a site of one member, with the ringctl of the release that it runs.
type upgradingSite struct {
	t    *testing.T
	name string
	*proctest.Cluster
	release release
	client  *client.Client
}

func (s *upgradingSite) ctl(args ...string) {
	s.t.Helper()
	s.release.ctl(s.Cluster).Must(s.t, args...)
}

func (s *upgradingSite) bucket(bucketType string) *client.Bucket {
	return s.client.BucketType(bucketType).Bucket("b")
}

// create makes a plain type, a strict type and a type of counters, whose names begin with a prefix. It returns the names.
func (s *upgradingSite) create(prefix string) []string {
	s.ctl("bucket-type", "create", prefix+"-plain")
	s.ctl("bucket-type", "create", prefix+"-strict", "--strict")
	s.ctl("bucket-type", "create", prefix+"-counters", "--data", "counter")
	return []string{prefix + "-plain", prefix + "-strict", prefix + "-counters"}
}

// upgradingSites is two linked sites, and what their clients were told.
type upgradingSites struct {
	t *testing.T
	// West dials east.
	east, west *upgradingSite
	// homes has the site that has created the types, by their prefix.
	homes map[string]*upgradingSite
	// keys and counts are by bucket type.
	keys   map[string][]string
	counts map[string]int64
	round  int
}

// testSitesFrom begins the subtests that upgrade linked sites of an earlier release.
func testSitesFrom(t *testing.T, programs programs, from string) {
	t.Run("sites of "+from+", stopped, the dialling one first", func(t *testing.T) {
		t.Parallel()
		upgradeSites(t, programs, from, true, (*proctest.Process).Stop)
	})
	t.Run("sites of "+from+", killed, the dialled one first", func(t *testing.T) {
		t.Parallel()
		upgradeSites(t, programs, from, false, (*proctest.Process).Kill)
	})
}

// upgradeSites upgrades two linked sites of an earlier release one after the other. At each stage, all kinds of types travel in
// both directions, whether they were linked before or are linked then.
func upgradeSites(t *testing.T, programs programs, from string, isDiallerFirst bool, end func(*proctest.Process)) {
	last := programs.of(t, from)
	start := func(name string, partitions int) *upgradingSite {
		c := proctest.StartPartitioned(t, 1, partitions, proctest.Program(last.program("shop")), proctest.Host(proctest.RandomHost()), proctest.Args("--memory", "512MiB"))
		return &upgradingSite{t, name, c, last, c.Client()}
	}
	u := &upgradingSites{
		t: t, east: start("east", 8), west: start("west", 16),
		homes: make(map[string]*upgradingSite), keys: make(map[string][]string), counts: make(map[string]int64),
	}
	order := []*upgradingSite{u.east, u.west}
	if isDiallerFirst {
		slices.Reverse(order)
	}
	u.linkNewTypes("old")
	u.write(order...)
	u.check("before the upgrade")
	for i, s := range order {
		end(s.Members[0])
		u.write(order[1-i])
		s.release = programs.present
		startAs(s.Members[0], s.release.program("shop"))
		s.WaitServing()
		if s.client = s.Client(); i == 0 {
			u.linkNewTypes("mixed")
		}
		u.write(order...)
		u.check("after " + s.name + " was upgraded")
		u.west.ctl("site", "verify")
	}
}

// linkNewTypes creates types at each site, and links them.
func (u *upgradingSites) linkNewTypes(stage string) {
	var types []string
	for _, s := range []*upgradingSite{u.east, u.west} {
		prefix := stage + "-" + s.name
		types, u.homes[prefix] = append(types, s.create(prefix)...), s
	}
	u.west.ctl("site", "link", "east", u.east.Addrs()[0], "--as", "west", "--bucket-type", strings.Join(types, ","))
}

// write has sites make every kind of write that they take. Each adds two keys to a type, and deletes one of the round before.
func (u *upgradingSites) write(sites ...*upgradingSite) {
	ctx := u.t.Context()
	must := func(err error) {
		if err != nil {
			u.t.Fatal(err)
		}
	}
	for _, s := range sites {
		u.round++
		change := func(bucketType string) {
			isOwn := func(key string) bool { return strings.HasPrefix(key, s.name) }
			if i := slices.IndexFunc(u.keys[bucketType], isOwn); i >= 0 {
				_, err := s.bucket(bucketType).Delete(ctx, u.keys[bucketType][i])
				must(err)
				u.keys[bucketType] = slices.Delete(u.keys[bucketType], i, i+1)
			}
			for i := range 2 {
				key := fmt.Sprint(s.name, "/", u.round, "/", i)
				_, err := s.bucket(bucketType).Put(ctx, key, []byte(key))
				must(err)
				u.keys[bucketType] = append(u.keys[bucketType], key)
			}
		}
		for prefix, home := range u.homes {
			counter := s.bucket(prefix + "-counters").Counter("k")
			change(prefix + "-plain")
			must(counter.Increment(ctx, 1))
			if u.counts[prefix+"-counters"]++; s == home {
				change(prefix + "-strict")
				must(counter.Increment(ctx, 100, client.Deliver(client.ExactlyOnce)))
				u.counts[prefix+"-counters"] += 100
			}
		}
	}
}

// check waits until both sites have exactly the acknowledged writes.
func (u *upgradingSites) check(when string) {
	for _, s := range []*upgradingSite{u.east, u.west} {
		wait.For(u.t, s.name+" to have all writes "+when, func(ctx context.Context) (err error) {
			for bucketType, want := range u.keys {
				err = errors.Join(err, hasExactly(ctx, s.bucket(bucketType), want))
			}
			for bucketType, want := range u.counts {
				if got, failure := s.bucket(bucketType).Counter("k").Value(ctx); failure != nil || got != want {
					err = errors.Join(err, fmt.Errorf("%s counts %d (%v), want %d", bucketType, got, failure, want))
				}
			}
			return err
		})
	}
}

// hasExactly returns an error unless a bucket has these keys, each with its name as its only value.
func hasExactly(ctx context.Context, b *client.Bucket, want []string) error {
	var got []string
	for key, err := range b.Keys(ctx) {
		if err != nil {
			return err
		}
		if o, err := b.Get(ctx, key); err != nil || len(o.Siblings) != 1 || string(o.Siblings[0].Value) != key {
			return fmt.Errorf("%s has %v (%v) for %s", b.Type(), o.Siblings, err, key)
		}
		got = append(got, key)
	}
	if slices.Sort(got); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		return fmt.Errorf("%s has the keys %v, want %v", b.Type(), got, want)
	}
	return nil
}
