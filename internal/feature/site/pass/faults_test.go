package pass_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/feature/site/pass"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/storage/simstore"
	"github.com/ringd/ringd/vnode"
)

func TestLostRecordIsNoDeletion(t *testing.T) {
	for _, role := range []string{"source", "reader"} {
		t.Run(role, func(t *testing.T) {
			w := newWorld(t)
			broken, sound := w.site("broken", 8), w.site("sound", 8)
			sound.add("k", "v")
			sound.meet(broken)
			var loss storage.Batch
			loss.Delete(storage.AppendDataKey(nil, uint32(broken.partition("k")), []byte(shared.Name), []byte("b"), []byte("k")))
			_, err := broken.disk.Apply(&loss)
			w.must(err)
			broken.start(broken.disk)

			w.now = w.now.Add(24 * time.Hour)
			broken.link(sound, onlyFrom(map[string]*site{"source": broken, "reader": sound}[role]))
			w.run()
			broken.meet(sound)
			sound.shows("k", "v")
			broken.shows("k", "v")
		})
	}
}

func TestSourceIsEmptiedDuringACopy(t *testing.T) {
	w := newWorld(t)
	a, hub, b := w.site("a", 8), w.site("hub", 8), w.site("b", 8)
	a.add("k", "v")
	a.meet(hub)
	line := hub.link(b, onlyFrom(hub), func(c *pass.Config) { c.Cells = []int{int(a.partition("k"))} })
	line.holds = is[replica.ListCell]
	w.run()
	hub.start(simstore.New())
	line.release()
	w.run()
	a.meet(b)
	a.shows("k", "v")
	b.shows("k", "v")
}

// The source has to scan its partition first, which takes several requests.
func TestForgottenDeletionInALargePartition(t *testing.T) {
	w := newWorld(t)
	a, b := w.site("a", 8), w.site("b", 8)
	a.add("c/", "old")
	a.meet(b)
	for i := range 4200 {
		a.add(fmt.Sprint("c/", i), "v")
	}
	a.erase("c/")
	line := a.link(b, onlyFrom(a))
	w.run()
	if b.shows("c/", ""); line.Status().Failing > 0 {
		t.Errorf("afterwards: %+v", line.Status())
	}
	probes := 0
	for _, m := range line.requests {
		if goal, ok := m.(replica.AdoptGoal); ok && goal.Incarnation == 0 {
			probes++
		}
	}
	if cells := line.Status().Cells; probes != cells {
		t.Errorf("%d cells have sent %d probes: the scan has made a cell fail and begin again", cells, probes)
	}
}

func TestWrongClockLetsNothingExpireElsewhere(t *testing.T) {
	w := newWorld(t)
	hub, island := w.site("hub", 8), w.site("island", 8)
	p, expiry := hub.partition("k"), w.now.Add(time.Hour)
	hub.ask(p, replica.Coordinate{Write: replica.Write{Key: key("k"), Value: []byte("v"), Expiry: expiry.UnixMilli()}})
	hub.meet(island)

	island.ahead = 365 * 24 * time.Hour
	sweep := replica.Write{Key: key("k"), Delete: true, Context: causal.Context{Seen: island.read("k").Context}, Expiry: 1}
	island.ask(p, replica.Coordinate{Write: sweep})
	line := island.link(hub)
	w.run()
	hub.shows("k", "v")
	if s := line.Status(); s.Failing != 1 || !strings.Contains(s.Err.Message, "when its clock showed 2002-") {
		t.Errorf("before the value has expired: %+v", s)
	}
	w.now = expiry
	w.run()
	if hub.shows("k", ""); line.Status().Failing != 0 {
		t.Errorf("after the value has expired: %+v", line.Status())
	}
}

func TestFullSourceMakesWay(t *testing.T) {
	w := newWorld(t)
	a, b := w.site("a", 8), w.site("b", 8)
	a.second = w.site("a", 8)
	a.add("before", "v")
	a.vnodes.Step(w.now, []vnode.Event{vnode.Room{Level: vnode.RoomReserve}}, a.disk)
	a.second.add("after", "v")
	a.link(b, onlyFrom(a))
	w.run()
	b.shows("before", "v")
	b.shows("after", "v")
}
