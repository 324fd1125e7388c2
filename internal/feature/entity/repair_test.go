package entity

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/base/event"
)

// keysIn returns n keys of a partition, in order.
func keysIn(p, n int) (keys []string) {
	for i := 100; len(keys) < n; i++ {
		if key := fmt.Sprint(i); int(partitionOf(key)) == p {
			keys = append(keys, key)
		}
	}
	return keys
}

// The records have timers that the index lacks, and nobody calls the entities. Pages are empty, exactly full, or hold only
// records that need no wake-up.
func TestDeadTimersComeBackWhenAMemberStarts(t *testing.T) {
	for _, layout := range []string{"t", "ttt", "tttt", "---t", "------ttt", "eeet", "xsit", "t--eeeutf"} {
		inWorld(t, func(w *world) {
			keys := append(keysIn(0, len(layout)), keysIn(1, len(layout))...)
			for i, key := range keys {
				switch layout[i%len(layout)] {
				case 't':
					w.plant(key, -time.Hour)
				case 'f':
					w.plant(key, 20*time.Second)
				case 'i':
					w.index(key, w.plant(key, 20*time.Second))
				case 'u':
					w.write(at(key), []byte(`{"ringd_entity":1,"state":{"Notes":["saved"]},"timers":{"t":5}}`))
				case 'e':
					w.write(at(key), []byte(`{"ringd_entity":1}`))
				case 's':
					w.write(at(key), []byte(`{"ringd_entity":1,"state":{}}`))
				case 'x':
					w.write(at(key), []byte(`no record`))
				case '-':
					w.write(at(key), nil)
				}
			}
			w.start(0)
			w.pass(markEvery)
			w.hasCounts("put 0")
			w.hasEvents(event.TimersRepaired, fmt.Sprint("entities=", 2*(strings.Count(layout, "t")+strings.Count(layout, "f")+strings.Count(layout, "u"))), 1)
			w.pass(20 * time.Second)
			for i, key := range keys {
				if strings.ContainsRune("tfiu", rune(layout[i%len(layout)])) {
					w.hasNotes(key, "saved t")
				}
			}
			w.hasWakes(0)
			w.hasCounts("scan 0")
		})
	}
}

func TestATimerThatIsRepairedWithoutKnowingTheTimeFiresOnceThatIsKnown(t *testing.T) {
	inWorld(t, func(w *world) {
		w.write(at("k"), fmt.Appendf(nil, `{"ringd_entity":1,"timers":{"t":%d},"wake":{"due":%[1]d,"nonce":1}}`, now()))
		w.doubt[0].Store(int64(24 * time.Hour))
		w.start(0)
		w.pass(markEvery)
		w.doubt[0].Store(0)
		w.pass(pollEvery)
		w.hasNotes("k", "t")
	})
}

func TestAStepOfTheRepairFails(t *testing.T) {
	for _, step := range []string{"scan", "has", "get", "add"} {
		for _, end := range []end{refused, dropped, unanswered} {
			for nth := range 3 {
				inWorld(t, func(w *world) {
					keys := append(keysIn(0, 2*storePage), keysIn(1, 1)...)
					for _, key := range keys {
						w.plant(key, time.Hour)
					}
					w.setFaults(func(o op) (f fault) {
						if o.name == step {
							if nth--; nth == -1 {
								f.end = end
							}
						}
						return f
					})
					w.start(0)
					w.pass(2 * markEvery)
					w.hasWakes(len(keys))
					w.hasEvents(event.TimerIndexFailed, "", 0)
				})
			}
		}
	}
}

func TestAPartitionThatCantBeCheckedHoldsUpNoOtherAndIsReported(t *testing.T) {
	inWorld(t, func(w *world) {
		w.plant(keysIn(0, 1)[0], time.Hour)
		w.plant(keysIn(1, 1)[0], time.Hour)
		w.setFaults(func(o op) (f fault) {
			if o.name == "scan" && o.key == "0" {
				f.end = refused
			}
			return f
		})
		w.start(0)
		w.pass(markEvery + reportAfter)
		w.hasWakes(1)
		w.hasEvents(event.TimerIndexFailed, "the store fails", 1)
		w.setFaults(nil)
		w.forgetOps()
		w.pass(markEvery)
		w.hasWakes(2)
		w.hasCounts("scan 1")
	})
}

func TestAKeyThatIsTooLongForTheIndexHoldsUpNoOther(t *testing.T) {
	inWorld(t, func(w *world) {
		long := strings.Repeat("0", storeKeyMax)
		for _, key := range append(keysIn(int(partitionOf(long)), 2*storePage), long) {
			w.plant(key, time.Hour)
		}
		w.start(0)
		w.pass(3 * markEvery)
		w.hasWakes(2 * storePage)
		w.hasEvents(event.TimerStuck, long, 1)
	})
}

func TestTheRepairLeavesAnEntityAloneThatHasMovedOn(t *testing.T) {
	for _, moveOn := range []func(*world){
		func(w *world) { w.do("k", "in 1m earlier", "saved") },
		func(w *world) { w.write(at("k"), nil) },
	} {
		inWorld(t, func(w *world) {
			w.plant("k", time.Hour)
			w.failNext("has", fault{delay: time.Second})
			w.start(0)
			w.pass(markEvery)
			moveOn(w)
			w.pass(time.Millisecond)
			w.forgetOps()
			w.pass(5 * time.Second)
			w.hasCounts("add 0")
			w.hasEvents(event.TimersRepaired, "", 0)
			w.hasEvents(event.TimerIndexFailed, "", 0)
		})
	}
}

func TestAMemberChecksThePartitionsThatItTakesOver(t *testing.T) {
	withMember(t, func(w *world) {
		w.start(1)
		w.plant("k", time.Hour)
		w.pass(5 * time.Second)
		w.hasCounts("scan 0")
		for _, first := range []int32{1, 0, 1} {
			w.first.Store(first)
			w.pass(markEvery)
		}
		w.hasWakes(1)
		w.hasCounts("scan 2")
	})
}

func TestTheRepairIsRepeatedTheRarerTheLongerItTakes(t *testing.T) {
	for scanTakes, every := range map[time.Duration]time.Duration{0: repairEveryMin, 4 * time.Second: 800 * time.Second} {
		inWorld(t, func(w *world) {
			w.route.Store(new(func(_ int, key string) int { return map[bool]int{false: 1}[key == "0" || key == "1"] })) // so that it reads few sets
			w.setFaults(func(o op) fault { return fault{delay: map[string]time.Duration{"scan": scanTakes}[o.name]} })
			w.start(0)
			if w.pass(markEvery + 2*scanTakes - time.Millisecond); w.count("scan") > 1 {
				t.Error("the repair does not rest after a page")
			}
			w.pass(time.Millisecond + 3*scanTakes)
			w.plant("k", 24*time.Hour)
			w.pass(every - 5*scanTakes - time.Millisecond)
			w.hasWakes(0)
			w.pass(markEvery + 4*scanTakes)
			w.hasWakes(1)
		})
	}
}
