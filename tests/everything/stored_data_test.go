package everything

import (
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/released"
)

// operationsFrom returns the operations that open what an earlier release has stored: its data directories, and each kind of
// its backups.
func operationsFrom(commit string) []operation {
	all := []operation{
		{name: "clean stop of " + commit, run: upgradeAfterStop, beginsAt: commit},
		{name: "kill of " + commit, run: upgradeAfterKill, beginsAt: commit},
	}
	if !released.Before(commit, released.StrictKeys) {
		all = append(all, operation{name: "backup of " + commit, run: restoreLostCluster, beginsAt: commit})
	}
	if !released.Before(commit, released.Transactions) {
		all = append(all, operation{name: "scheduled backup of " + commit, run: restoreScheduled, beginsAt: commit})
	}
	return all
}

// upgradeAfterStop opens stores whose data is in tables and blob files, because a start flushes the write-ahead log.
func upgradeAfterStop(w *world) {
	restartAll(w)
	w.upgradeAll((*proctest.Process).Stop)
}

// upgradeAfterKill opens stores whose data is in the write-ahead log.
func upgradeAfterKill(w *world) {
	w.upgradeAll((*proctest.Process).Kill)
}

// upgradeAll ends all members, and starts the present release on their directories. The features have to behave while the
// last member is still down, and the cluster state lists it with its old release.
func (w *world) upgradeAll(end func(*proctest.Process)) {
	w.release = w.present
	for _, m := range w.Members {
		end(m)
		m.Program = w.present.program("shop")
	}
	last := len(w.Members) - 1
	w.restart(w.Members[:last]...)
	w.mustAll("while a member is down", usage.check)
	w.restart(w.Members[last])
	w.ctl("repair", "verify") // fails if an owner lacks an entry of its trees
}
