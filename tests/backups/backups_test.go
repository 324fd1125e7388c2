//go:build nightly

package backups

import (
	"testing"
	"time"

	"github.com/ringd/ringd/internal/testing/clockshift"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/seaweed"
)

func TestMain(m *testing.M) { proctest.Main(m) }

var (
	// pruning makes retention delete a chain every few runs.
	pruning = schedule{every: 2 * time.Second, fullEvery: 3 * time.Second, keep: 4 * time.Second}
	// keeping has one chain unless something goes wrong, and retention must delete nothing.
	keeping = schedule{every: 2 * time.Second, fullEvery: time.Hour, keep: time.Hour}
	// churning has many chains, and retention must delete none.
	churning = schedule{every: 2 * time.Second, fullEvery: 3 * time.Second, keep: time.Hour}
)

// place is where the backups of a scenario go.
type place int

const (
	sharedStore place = iota
	ownStore
	directory
)

// scenarios has those first that take longest.
var scenarios = []struct {
	name     string
	place    place
	schedule schedule
	run      func(*world)
}{
	{"killed", sharedStore, pruning, atEachStep(kill)},
	{"frozen", sharedStore, pruning, atEachStep(freeze)},
	{"clocks", sharedStore, churning, shiftClocks},
	{"clocks with a directory", directory, churning, shiftClocks},
	{"resumed", sharedStore, keeping, resumeLargeBackups},
	{"store fails", ownStore, pruning, failStore},
	{"damage", sharedStore, keeping, damageParts},
}

func TestBackups(t *testing.T) {
	if err := seaweed.Missing(); err != nil {
		t.Skip(err)
	}
	programs := programsToTest(t, clockshift.Tag)
	shared := startStore(t)
	for _, s := range scenarios {
		t.Run(s.name, func(t *testing.T) {
			t.Parallel()
			var store *seaweed.Server
			switch s.place {
			case sharedStore:
				store = shared
			case ownStore:
				store = startStore(t)
			}
			w := newWorld(t, programs, store)
			w.setSchedule(s.schedule)
			w.awaitBackup()
			s.run(w)
			w.awaitRecovery("at the end")
			w.checkProblem()
			w.checkNewCluster(nil)
		})
	}
}

func startStore(t *testing.T) *seaweed.Server {
	store, err := seaweed.New(t.TempDir())
	if err == nil {
		err = store.Start(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(store.Kill)
	return store
}

// awaitRecovery waits for a further backup and for the end of the alarm, and judges the backups.
func (w *world) awaitRecovery(when string) {
	w.t.Helper()
	w.awaitBackup()
	w.awaitNoAlarm()
	w.check(when)
}
