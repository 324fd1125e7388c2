package queues

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

var (
	jobs         = flag.Int("jobs", 300, "how many jobs each library runs")
	chosenQueues = flag.String("queues", "all", "the libraries to run, with commas")
	chosenStores = flag.String("stores", "ringd", "the stores to run them on: ringd, redis, or both with a comma")
	withKills    = flag.Bool("kills", true, "whether servers are killed; without that, the rates are easier to compare")
	ringdProgram = flag.String("ringd", "../../../../../bin/ringd", "the ringd to test")
)

const lineFormat = "%-10v  %-5v  %5v  %12v  %6v  %4v  %8v  %5v  %10v  %7v  %6v  %12v  %6v\n"

// TestQueues gives the machine to one run after the other. A run that only waits for its library's recovery lets the next one begin.
func TestQueues(t *testing.T) {
	starts := map[string]func(*testing.T) store{"ringd": startRingd, "redis": startRedis}
	fmt.Printf(lineFormat, "library", "store", "kills", "acknowledged", "run", "lost", "cut pops", "twice", "enqueued/s", "seconds", "jobs/s", "s to recover", "shared")
	var runs sync.WaitGroup
	defer runs.Wait()
	for _, l := range chosenLibraries(t) {
		for name := range strings.SplitSeq(*chosenStores, ",") {
			if starts[name] == nil {
				t.Fatalf("there is no store %q: choose ringd or redis", name)
			}
			if name == "redis" && *chosenQueues == "all" && l.database != 0 {
				continue // its databases are all alike
			}
			idle := make(chan struct{})
			yield := sync.OnceFunc(func() { close(idle) })
			runs.Go(func() {
				defer yield()
				t.Run(l.name+"/"+name, func(t *testing.T) { testQueue(t, l, name, starts[name](t), yield) })
			})
			<-idle
		}
	}
}

func chosenLibraries(t *testing.T) (chosen []library) {
	all := libraries()
	if *chosenQueues == "all" {
		return all
	}
	for name := range strings.SplitSeq(*chosenQueues, ",") {
		i := slices.IndexFunc(all, func(l library) bool { return l.name == name })
		if i < 0 {
			t.Fatalf("there is no library %q: libraries_test.go lists them", name)
		}
		chosen = append(chosen, all[i])
	}
	return chosen
}

func testQueue(t *testing.T, l library, storeName string, s store, yield func()) {
	r := newRun(t, l, s)
	r.fill()
	worked := r.work()
	yield()
	r.awaitRecovery()

	lost := r.ran.missing(*jobs) // fill has waited until all were acknowledged
	unexplained := r.pops.unexplained(lost)
	busy := worked.Sub(r.ran.now().first)
	rate := func(d time.Duration) int { return int(float64(*jobs) / d.Seconds()) }
	fmt.Printf(lineFormat, l.name, storeName, r.kills, r.acknowledged.now().distinct, r.ran.now().distinct, len(lost), r.pops.cutCount(), r.ran.now().repeated,
		rate(r.acknowledged.now().last.Sub(r.acknowledged.now().first)), fmt.Sprintf("%.1f", busy.Seconds()), rate(busy),
		fmt.Sprintf("%.1f", max(0, r.ran.now().last.Sub(worked).Seconds())), s.sharedCommits())
	if r.hasHung {
		fmt.Printf("the workers of %s hung on %s, and were started again\n", l.name, storeName)
	}
	if storeName == "ringd" && len(unexplained) > 0 {
		t.Errorf("%d acknowledged jobs have not run, and no cut pop explains it:%s", len(unexplained), r.pops.describe(unexplained[:min(len(unexplained), 20)]))
	}
}
