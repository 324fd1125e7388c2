package devcluster_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd"
	"github.com/ringd/ringd/devcluster"
	"github.com/ringd/ringd/internal/testing/leaktest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// The tests of package service stop members and cut the network of a larger cluster.

func TestMain(m *testing.M) { leaktest.Main(m) }

func TestStartRefusesABadConfiguration(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for text, config := range map[string]devcluster.Config{
		"needs Dir and Members": {Members: devcluster.Alike(1)},
		"must store data":       {Dir: t.TempDir(), Members: []devcluster.Member{{Name: "a", Gateway: true}, {Name: "b"}}},
		"two members have it":   {Dir: t.TempDir(), Members: []devcluster.Member{{Name: "a"}, {Name: "a"}}},
		// The first member has started by then, and has to be stopped.
		"member m2: --weight": {Dir: t.TempDir(), Members: devcluster.Alike(2), Configure: func(c *ringd.Config) {
			if c.Name == "m2" {
				c.Weight = -1
			}
		}},
	} {
		if _, err := devcluster.Start(ctx, config); err == nil || !strings.Contains(err.Error(), text) {
			t.Errorf("the error is %v, want %q in it", err, text)
		}
	}
}

func TestCutHealStopAndRestart(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	c, err := devcluster.Start(ctx, devcluster.Config{Dir: t.TempDir(), Members: devcluster.Alike(3), Partitions: 8})
	must(err)
	defer func() { must(c.Close()) }()
	awaitReaches := func(member string, want ...string) {
		t.Helper()
		reaches := func() bool { return slices.Equal(c.Member(member).Reaches(), want) }
		if !(wait.Limits{Within: 3 * time.Minute}).Holds(reaches) {
			t.Fatalf("%s reaches %q, want %q", member, c.Member(member).Reaches(), want)
		}
	}
	_, err = c.Member("m1").Client().Bucket("b").Put(ctx, "k", []byte("v"))
	must(err)

	c.Cut("m1")
	awaitReaches("m1")
	awaitReaches("m2", "m3")
	must(c.Heal(ctx))
	awaitReaches("m1", "m2", "m3")

	must(c.Stop("m3"))
	if c.Member("m3") != nil || len(c.Addresses()) != 2 {
		t.Errorf("after Stop, the cluster has the addresses %q", c.Addresses())
	}
	must(c.Restart(ctx, "m3"))
	_, err = c.Member("m3").Client().Bucket("b").Get(ctx, "k")
	must(err)
}
