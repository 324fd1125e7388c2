package feed

import (
	"context"
	"regexp"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
)

var registryOfT = strictKey{nil, registryBucket, "t"}.name()

func (b bench) deleteType() {
	b.changeState(func(agreed *state.State) {
		delete(agreed.BucketTypes, "t")
		agreed.DeletedTypes = map[string]replica.DeletedType{"t": {Number: agreed.DeletedTypes["t"].Number + 1}}
	})
}

func (b bench) createTypeAgain() {
	b.setFeed("t", replica.Feed{ID: 100 + b.State().DeletedTypes["t"].Number, Retention: smallSource.Feed.Retention})
}

// writeRegistryAsEarlierRelease removes the field that releases before 0.7 don't know.
func (b bench) writeRegistryAsEarlierRelease() {
	b.set(registryOfT, regexp.MustCompile(`,"after_deletion":\d+`).ReplaceAll(b.values[registryOfT], nil))
}

// monitor runs the GroupMonitor of a member for one survey.
func (b bench) monitor(g GroupManager) {
	ctx, cancel := context.WithTimeout(b.Context(), 2*time.Second)
	defer cancel()
	new(GroupMonitor).Run(ctx, g, func() bool { return true })
}

// laggingMember is a member with an outdated copy of the cluster state.
type laggingMember struct {
	Cluster
	known *state.State
}

func (m laggingMember) State() *state.State { return m.known }

func TestGroupsOfADeletedTypeLoseTheirKeysAndAreRefused(t *testing.T) {
	for name, c := range map[string]struct {
		begin func(bench)
		why   string
	}{
		"group":                     {func(b bench) { b.gets(shop, 0) }, whyTypeDeleted},
		"restored group":            {func(b bench) { b.restore(RestoreInfo{Groups: []GroupID{shop}, AreNamesUnknown: true}, 1, true) }, whyTypeDeleted},
		"of release 0.6":            {func(b bench) { b.gets(shop, 0); b.writeRegistryAsEarlierRelease() }, whyTypeDeleted},
		"of release 0.2":            {bench.leaveOldGroup, whyUnknown},
		"whose registry is missing": {func(b bench) { b.gets(shop, 0); b.set(registryOfT, nil) }, whyUnknown},
	} {
		onBench(t, name, func(b bench) {
			c.begin(b)
			b.gets(GroupID{Type: "u", Name: "g"}, 0)
			b.deleteType()
			b.monitor(b.groups())
			b.lists("u g")
			b.hasKeys(keysOfGroup)
			if stored := string(b.values[registryOfT]); len(stored) > 130 {
				b.Errorf("the registry is %s", stored)
			}
			b.createTypeAgain()
			b.isRefused(shop, c.why, resuming)
			if c.why == whyTypeDeleted {
				b.isRefused(shop, c.why)
				b.delete(shop, admin, true)
			}
			b.gets(shop, 0)
		})
	}
}

func TestTypeThatIsCreatedAgainAtOnceRefusesTheOldGroups(t *testing.T) {
	for name, prepare := range map[string]func(bench){
		"":               func(bench) {},
		"of release 0.6": func(b bench) { b.writeRegistryAsEarlierRelease(); b.monitor(b.groups()) },
	} {
		onBench(t, name, func(b bench) {
			b.gets(shop, 0)
			b.gets(named("h"), 0)
			prepare(b)
			b.deleteType()
			b.createTypeAgain()
			b.lists("t g shop "+whyTypeDeleted, "t h shop "+whyTypeDeleted)
			b.isRefused(shop, whyTypeDeleted)
			b.beginsAnew(shop, admin)
			b.change(1)
			b.monitor(b.groups())
			b.hasKeys(keysOfGroup)
			b.gets(shop, 1, resuming)

			b.deleteType()
			b.createTypeAgain()
			b.isRefused(named("h"), whyTypeDeleted)
		})
	}
}

func TestForgettingSparesANewTypeOfTheSameName(t *testing.T) {
	for name, write := range map[string]func(bench){"": func(bench) {}, "beside release 0.6": bench.writeRegistryAsEarlierRelease} {
		onBench(t, "at a member that does not know it yet "+name, func(b bench) {
			b.deleteType()
			lagging := b.groups()
			lagging.Cluster = laggingMember{lagging.Cluster, b.State()}
			b.createTypeAgain()
			b.gets(shop, 0)
			b.change(1)
			write(b)
			b.monitor(lagging)
			b.gets(shop, 1, resuming)
		})
		onBench(t, "that a restore is about to create "+name, func(b bench) {
			b.restore(RestoreInfo{}, 0, false)
			b.gets(shop, 0)
			write(b)
			b.deleteType()
			b.restore(RestoreInfo{Groups: []GroupID{shop}}, 1, false)
			write(b)
			b.monitor(b.groups())
			b.createTypeAgain()
			b.isRefused(shop, whyRestored)
		})
		onBench(t, "whose feed was switched off "+name, func(b bench) {
			b.deleteType()
			b.createTypeAgain()
			b.gets(shop, 0)
			b.switchOffAndOn()
			write(b)
			b.monitor(b.groups())
			b.isRefused(shop, whySwitchedOff)
		})
	}
}
