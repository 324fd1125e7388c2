//go:build nightly

package backups

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// endRounding is to what ringctl rounds the end of a backup up.
const endRounding = time.Second

// backup is a line of "ringctl backup list".
type backup struct {
	Cluster        string
	Number         int
	Kind           string
	Started, Ended time.Time
	// NotWholeBecause is the mark of a backup that may have transactions in part.
	NotWholeBecause string `json:"not_whole_because"`

	// listed is when the checker first saw the backup. It had ended by then, whatever the members' clocks said.
	listed time.Time
}

func (b *backup) String() string {
	return fmt.Sprintf("backup %d (%s, %s to %s)", b.Number, b.Kind, b.Started.Format(time.StampMilli), b.Ended.Format(time.StampMilli))
}

// listing is the output of "ringctl backup list" or "ringctl backup verify".
type listing struct {
	Backups []*backup
	Faults  []json.RawMessage
}

func (l listing) has(number int) bool {
	return slices.ContainsFunc(l.Backups, func(b *backup) bool { return b.Number == number })
}

// checker is what the checks of one cluster's backups remember.
type checker struct {
	target target
	// seen has the backups that were restored and judged, by number.
	seen map[int]*backup
	// spoiled has the numbers of the backups that the test has damaged, and of those that build on them.
	spoiled  map[int]bool
	restores int
}

// awaitBackup waits until a further backup is listed, and returns it.
func (w *world) awaitBackup() (next *backup) {
	w.t.Helper()
	before, _ := w.list("list") // it fails while there is no backup
	patiently.For(w.t, "a further backup", func(context.Context) error {
		l, err := w.list("list")
		if err != nil {
			return err
		}
		i := slices.IndexFunc(l.Backups, func(b *backup) bool {
			return len(before.Backups) == 0 || b.Number > before.Backups[len(before.Backups)-1].Number
		})
		if i < 0 {
			return fmt.Errorf("there are only %v", l.Backups)
		}
		next = l.Backups[i]
		return nil
	})
	return next
}

// check judges all backups that are listed now. Meanwhile no member reaches the store.
func (w *world) check(when string) {
	w.t.Helper()
	w.proxy.gate.Lock()
	defer w.proxy.gate.Unlock()
	listed, err := w.list("list")
	w.must(err)
	verified, err := w.list("verify")
	w.must(err)
	now := time.Now()
	if len(verified.Faults) > 0 && len(w.spoiled) == 0 {
		w.t.Errorf("%s: verify finds %s", when, verified.Faults)
	}
	var added []*backup
	for _, b := range listed.Backups {
		switch intact := verified.has(b.Number); {
		case intact == w.spoiled[b.Number]:
			w.t.Errorf("%s: %v is damaged: %t; verify finds it intact: %t, and says %s", when, b, !intact, intact, verified.Faults)
		case intact && w.seen[b.Number] == nil:
			b.listed, w.seen[b.Number], added = now, b, append(added, b)
			w.judge(when, b)
		}
	}
	w.checkRetention(when, verified, now)
	if len(added) > 0 {
		last := added[len(added)-1]
		w.checkBefore(when, listed, last.Ended.Add(-rand.N(endRounding)))
		w.checkBefore(when, listed, last.Ended.Add(-endRounding))
	}
	if w.t.Failed() {
		w.t.FailNow()
	}
	w.t.Logf("%s: %d backups are listed, %d of them new; %d writes so far", when, len(listed.Backups), len(added), w.ledger.acknowledgedSince(time.Time{}))
}

// restore restores the ledger's bucket under a new name, and returns its keys, also after an error.
func (w *world) restore(cluster string, choice ...string) (map[string][]string, error) {
	w.restores++
	into := fmt.Sprint("restored-", w.restores)
	_, err := w.ctl(slices.Concat([]string{"--addr", w.target.addr, "restore", "--from-cluster", cluster}, w.place, choice, []string{"--bucket", bucket, "--into", into})...)
	restored, errRead := w.target.read(w.t.Context(), into)
	w.must(errRead)
	if err != nil && strings.Contains(err.Error(), "not in the backup") {
		err = nil // a backup from before the first write lacks the bucket, and the ledger says whether it may
	}
	return restored, err
}

// judge restores a backup, and demands its promise.
func (w *world) judge(when string, b *backup) {
	w.t.Helper()
	if restored, err := w.restore(b.Cluster, "--number", fmt.Sprint(b.Number)); err != nil {
		w.t.Errorf("%s: %v: %v", when, b, err)
	} else {
		w.report(when+": "+b.String(), w.ledger.judge(restored, b.Started, b.Ended))
	}
}

// checkBefore judges "restore --before". Nothing that it restores may be later than the limit, and it must be at least as
// new as the newest backup that had ended by then. It may refuse only if that backup is missing or damaged.
func (w *world) checkBefore(when string, listed listing, limit time.Time) {
	w.t.Helper()
	var start time.Time
	mayRefuse := true
	for _, number := range slices.Sorted(maps.Keys(w.seen)) {
		b := w.seen[number]
		if !listed.has(number) && !w.spoiled[number] {
			continue // retention has removed it
		}
		if !b.Ended.After(limit) {
			start, mayRefuse = b.Started, w.spoiled[b.Number]
		} else if w.spoiled[b.Number] && b.Ended.Sub(limit) < endRounding {
			mayRefuse = true
		}
	}
	what := when + ": --before " + limit.Format(time.StampMilli)
	if restored, err := w.restore(listed.Backups[0].Cluster, "--before", limit.Format(time.RFC3339Nano)); err == nil {
		w.report(what, w.ledger.judge(restored, start, limit))
	} else if !mayRefuse || len(restored) > 0 {
		w.t.Errorf("%s restores %d keys: %v", what, len(restored), err)
	}
}

// checkRetention demands that every backup that has existed is still intact, unless no time within backup_keep needs it,
// and two newer chains are there.
func (w *world) checkRetention(when string, intact listing, now time.Time) {
	w.t.Helper()
	for _, number := range slices.Concat(slices.Collect(maps.Keys(w.seen)), w.proxy.committed()) {
		if intact.has(number) || w.spoiled[number] {
			continue
		}
		fulls, isSuperseded := 0, false
		for _, b := range intact.Backups {
			if b.Number > number && b.Kind == "full" {
				fulls++
			}
			if seen := w.seen[b.Number]; b.Number > number && seen != nil && max(now.Sub(b.Ended), now.Sub(seen.listed)) >= w.schedule.keep {
				isSuperseded = true
			}
		}
		if fulls < 2 || !isSuperseded {
			w.t.Errorf("%s: backup %d is gone, and with backup_keep %v there are only %v", when, number, w.schedule.keep, intact.Backups)
		}
	}
}

// checkNewCluster restores a backup as a whole into an empty cluster, which it returns. Nil stands for the newest backup.
func (w *world) checkNewCluster(b *backup) target {
	w.t.Helper()
	empty := w.newTarget()
	w.proxy.gate.Lock()
	defer w.proxy.gate.Unlock()
	if b == nil {
		listed, err := w.list("list")
		w.must(err)
		b = listed.Backups[len(listed.Backups)-1]
	}
	w.mustCtl(slices.Concat([]string{"--addr", empty.addr, "restore", "--number", fmt.Sprint(b.Number)}, w.place)...)
	restored, err := empty.read(w.t.Context(), bucket)
	w.must(err)
	w.report("in a new cluster: "+b.String(), w.ledger.judge(restored, b.Started, b.Ended))
	if len(restored) == 0 {
		w.t.Errorf("%v has no keys, so the scenario has shown nothing", b)
	}
	return empty
}
