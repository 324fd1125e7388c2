package service_test

import (
	"context"
	"testing"
	"time"

	"github.com/ringd/ringd"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/devcluster"
	"github.com/ringd/ringd/service"
)

func TestARetryThatCrossesTheUpgradeKeepsTheIDOfItsHandler(t *testing.T) {
	t.Parallel()
	ids := service.InMemory[struct{}]("ids", service.Options{})
	readID := service.Handle(ids, "id", func(_ context.Context, e *service.Entity[struct{}], _ int) (client.RequestID, error) {
		return e.RequestID(), nil
	})
	isOld := true
	upgrading, err := devcluster.Start(patient(t), devcluster.Config{
		Dir: t.TempDir(), Partitions: partitions, Members: devcluster.Alike(3, ids),
		Configure: func(c *ringd.Config) {
			if c.Name == "m3" && isOld {
				c.WireMax = 11
			}
		},
	})
	check(err)
	defer upgrading.Close()
	// sharesID counts the entities whose handlers get the id of the call itself.
	const entities = 20
	sharesID := func(id client.RequestID) (n int) {
		for range entities {
			got, err := readID.Call(patient(t), upgrading.Member("m3").Client(), newKey(), 0, atLeastOnce, client.WithRequestID(id))
			check(err)
			if got == id {
				n++
			}
		}
		return n
	}

	begun := client.NewRequestID()
	before := sharesID(begun)
	check(upgrading.Stop("m3"))
	isOld = false
	check(upgrading.Restart(patient(t), "m3"))
	if after := sharesID(begun); before != entities || after != entities {
		t.Errorf("%d handlers get the call's id before the upgrade, and %d after it", before, after)
	}
	later := idAt(time.Now().Add(time.Hour))
	patiently.Until(t, "later calls give each handler its own id", func() bool { return sharesID(later) == 0 })
}
