package alarms

import (
	"cmp"
	"flag"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/testing/proctest"
)

var patience = flag.Float64("alarms.patience", 0.05, "the --alarm-patience of the members in TestAlarms; 1 gives the real waits")

// scenario causes and mends problems in a cluster of its own.
type scenario struct {
	name string
	run  func(*trial)
	// covers names the alarms that the scenario has to raise and clear.
	covers []string
}

// scenarios start in this order. Those that take longest come first.
var scenarios = []scenario{
	{"crash_loop", crashLoop, []string{"actors_growing"}},
	{"undeletable_keys", undeletableKeys, []string{"cleanup_behind"}},
	{"unwritable_log", unwritableLog, []string{"log_behind"}},
	{"faulty_handlers", faultyHandlers, []string{"timers_late", "messages_late", "handler_stuck", "entity_failing"}},
	{"failing_comparisons", failingComparisons, []string{"repair_behind"}},
	{"waiting_scrub", waitingScrub, []string{"scrub_failing"}},
	{"slow_purge", slowPurge, []string{"purge_late"}},
	{"unfinished_upgrade", unfinishedUpgrade, []string{"mixed_versions"}},
	{"slow_disk", slowDisk, []string{"disk_slow", "requests_slow", "queue_saturated"}},
	{"unreadable_disk", unreadableDisk, []string{"disk_failing"}},
	{"held_stop", heldStop, []string{"stop_waits"}},
	{"old_volume", oldVolume, []string{"data_set_aside"}},
	{"missing_pod", missingPod, []string{"pods_differ"}},
	{"stalled_group", stalledGroup, []string{"group_behind"}},
	{"unmounted_backups", unmountedBackups, []string{"backup_check_failed", "backup_stale"}},
	{"troubled_site", troubledSite, []string{"site_behind", "site_differs", "site_unreachable"}},
	{"blind_writes", blindWrites, []string{"siblings_growing"}},
	{"growing_collection", growingCollection, []string{"collection_large"}},
	{"filling_quota", fillingQuota, []string{"quota_low"}},
	{"growing_state", growingState, []string{"cluster_state_large"}},
	{"wrong_clock", wrongClock, []string{"clock_skew"}},
	{"wrong_gossip_key", wrongGossipKey, []string{"gossip_broken"}},
	{"unread_answers", unreadAnswers, []string{"memory_high"}},
	{"lost_majority", lostMajority, []string{"member_unreachable", "copies_missing", "no_leader", "requests_failing"}},
	{"lost_for_good", lostForGood, []string{"member_unreachable", "copies_missing", "no_leader"}},
	{"lost_disk", lostDisk, []string{"member_unreachable"}},
	{"lost_one_of_four", lostOneOfFour, []string{"member_unreachable"}},
	{"skewed_reads", skewedReads, []string{"hot_key", "hot_partition"}},
	{"dead_new_owner", deadNewOwner, []string{"move_stalled"}},
	{"filling_disk", fillingDisk, []string{"disk_low", "disk_full"}},
	{"no_commit", noCommit, []string{"no_owners"}},
	{"exceeded_rate", exceededRate, []string{"requests_refused"}},
	{"leaked_connections", leakedConnections, []string{"connections_refused"}},
	{"absent_owner", absentOwner, []string{"hints_near_limit"}},
	{"lost_stores", lostStores, []string{"data_lost"}},
	{"damaged_home", damagedHome, []string{"site_diverged"}},
	{"old_certificate", oldCertificate, []string{"certificate_expiring", "certificate_expiry_imminent"}},
	{"unreadable_tls_files", unreadableTLSFiles, []string{"tls_files_unusable"}},
	{"old_client_certificate", oldClientCertificate, []string{"client_certificate_expiring"}},
	{"old_link_certificate", oldLinkCertificate, []string{"site_certificate_expiring"}},
}

// TestAlarms raises each alarm by causing its problem, and clears it by mending the problem.
func TestAlarms(t *testing.T) {
	t.Run("runbook", runbookIsCovered)

	// t.Parallel would start the scenarios in any order, and the longest might be the last.
	places := make(chan struct{}, flag.Lookup("test.parallel").Value.(flag.Getter).Get().(int))
	rows := make([][]row, len(scenarios))
	var running sync.WaitGroup
	for i, s := range scenarios {
		places <- struct{}{}
		running.Go(func() {
			defer func() { <-places }()
			t.Run(s.name, func(t *testing.T) { rows[i] = s.try(t) })
		})
	}
	running.Wait()
	t.Logf("with --alarm-patience %v:\n%s", *patience, table(slices.Concat(rows...)))
}

// try runs the scenario, and returns a row for each alarm that it covers.
func (s scenario) try(t *testing.T) (rows []row) {
	tr := &trial{T: t, patience: *patience}
	s.run(tr)
	for _, name := range s.covers {
		i := slices.IndexFunc(tr.rows, func(r row) bool { return r.alarm == name })
		if i < 0 {
			t.Fatalf("the scenario has not raised %s", name)
		}
		rows = append(rows, tr.rows[i])
	}
	for name, scenario := range remedies {
		if scenario == s.name && !slices.Contains(tr.followed, name) {
			t.Errorf("the scenario has not followed the advice for %s", name)
		}
	}
	return rows
}

func runbookIsCovered(t *testing.T) {
	c := proctest.StartPartitioned(t, 1, partitions)
	runbook, err := ringdv1.NewMonitorClient(proctest.Conn(t, c.Members[0])).Runbook(within(t), &ringdv1.RunbookRequest{})
	check(t, err)
	if len(runbook.Entries) == 0 {
		t.Error("the runbook is empty")
	}
	for _, e := range runbook.Entries {
		if !slices.ContainsFunc(scenarios, func(s scenario) bool { return slices.Contains(s.covers, e.Name) }) {
			t.Errorf("no scenario raises the alarm %s", e.Name)
		}
		if remedies[e.Name] == "" {
			t.Logf("no command ends the alarm %s: its advice only shows more", e.Name)
		}
	}
}

// row says how an alarm was raised and cleared.
type row struct {
	alarm, test, cause string
	// raised counts from the cause, and cleared from the mend.
	raised, cleared time.Duration
}

// table returns the rows in Markdown.
func table(rows []row) string {
	slices.SortFunc(rows, func(a, b row) int { return cmp.Compare(a.alarm, b.alarm) })
	lines := []string{"| alarm | test | cause | raised after | cleared after |", "|---|---|---|--:|--:|"}
	for _, r := range rows {
		lines = append(lines, fmt.Sprintf("| `%s` | `%s` | %s | %.1f s | %.1f s |", r.alarm, r.test, r.cause, r.raised.Seconds(), r.cleared.Seconds()))
	}
	return strings.Join(lines, "\n")
}
