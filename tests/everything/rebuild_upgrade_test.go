package everything

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/released"
	"github.com/ringd/ringd/internal/testing/wait"
)

// rebuildDuringUpgrade upgrades three members under load. Midway, a member of each release gets all its data from members
// of the other. No request may fail, and no acknowledged write may be lost.
func rebuildDuringUpgrade(t *testing.T, programs programs) {
	last := programs.of(t, released.Last).program("shop")
	present := programs.present.program("shop")
	options := []proctest.Option{proctest.Program(last), proctest.Host(proctest.RandomHost()), proctest.Args("--memory", "512MiB")}
	c := proctest.StartPartitioned(t, 3, 8, options...)
	first, emptied, gone := c.Members[0], c.Members[1], c.Members[2]
	w := &world{t: t, Cluster: c, release: programs.present}
	cold := writeColdKeys(t, c)
	load := beginLoad(t, c)
	restart := func(m *proctest.Process, program string) {
		load.goesOn(t, "while "+m.Name+" is away")
		startAs(m, program)
		c.WaitServing()
	}
	upgrade := func(m *proctest.Process) {
		m.Stop()
		restart(m, present)
		wait.For(t, "a repair", func(context.Context) error { return c.Ctl().Run(t.Context(), "repair").Err })
	}
	load.goesOn(t, "before the upgrade")
	upgrade(first)

	// A member of the present release is rebuilt from one member of each release.
	rebuilt := proctest.New(t, "m3", t.TempDir(), append(options, proctest.Program(present))...)
	rebuilt.Start("--join", first.At.GRPC)
	gone.Stop()
	c.Members[2] = rebuilt
	w.agree("replace", gone.Name, rebuilt.Name, "--gone")
	w.commit()
	awaitColdKeys(t, rebuilt, cold)
	load.goesOn(t, "after the rebuild")

	// A member of the earlier release is refilled from two of the present one.
	emptied.Stop()
	w.must(os.RemoveAll(filepath.Join(emptied.Dir, "store")))
	restart(emptied, last)
	awaitColdKeys(t, emptied, cold)
	load.goesOn(t, "after the refill")

	upgrade(emptied)
	load.stop()
	// Both remaining members began without data.
	first.Stop()
	load.checkAll(t, "after the upgrade")
	bucket := c.Client().Bucket(coldBucket)
	for _, item := range cold {
		ctx, cancel := context.WithTimeout(t.Context(), proctest.Within)
		o, err := bucket.Get(ctx, item.Key)
		cancel()
		if err != nil || !slices.Equal(o.Siblings[0].Value, item.Value) {
			t.Fatalf("%s has lost its value: %v", item.Key, err)
		}
	}
}

// coldBucket has keys that the load does not use. So no read repairs them, and only a rebuild brings them to a member.
const coldBucket = "cold"

// writeColdKeys fills coldBucket. Every tenth value is so large that it is stored apart from its key.
func writeColdKeys(t *testing.T, c *proctest.Cluster) []client.PutItem {
	items := make([]client.PutItem, 400)
	for i := range items {
		key := fmt.Sprintf("key-%04d", i)
		repeats := 1
		if i%10 == 0 {
			repeats = 1000
		}
		items[i] = client.PutItem{Key: key, Value: []byte(strings.Repeat(key, repeats))}
	}
	ctx, cancel := context.WithTimeout(t.Context(), proctest.Within)
	defer cancel()
	for _, r := range c.Client().Bucket(coldBucket).BatchPut(ctx, items) {
		if r.Err != nil {
			t.Fatal(r.Err)
		}
	}
	return items
}

// awaitColdKeys waits until a member answers for the keys. It ends the test if the member answers without a key's value.
func awaitColdKeys(t *testing.T, m *proctest.Process, items []client.PutItem) {
	t.Helper()
	admin := proctest.Admin(t, m)
	for _, item := range items {
		var own *ringdv1.InspectResponse_Copy
		wait.For(t, m.Name+" to answer for "+item.Key, func(ctx context.Context) error {
			found, err := admin.Inspect(ctx, &ringdv1.InspectRequest{Key: &ringdv1.Key{Bucket: []byte(coldBucket), Key: []byte(item.Key)}})
			if err != nil {
				return err
			}
			for _, c := range found.Copies {
				if c.Member.GetName() == m.Name && c.Error == "" {
					own = c
					return nil
				}
			}
			return fmt.Errorf("the copies are %v", found.Copies)
		})
		if len(own.Siblings) == 0 || own.Siblings[0].ValueSize != uint64(len(item.Value)) {
			t.Fatalf("%s lacks the value of %s: it has %v", m.Name, item.Key, own.Siblings)
		}
	}
}
