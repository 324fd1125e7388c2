package alarm

import (
	"slices"
	"time"

	"github.com/ringd/ringd/handoff"
	"github.com/ringd/ringd/internal/base/bytesize"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

// repairRules defines the alarms about hinted handoff, anti-entropy, rebalancing, scrubs and purges.
var repairRules = []*Rule{
	{
		Name:       "data_lost",
		Severity:   Critical,
		check:      dataLost,
		Meaning:    "A member has lost data, and so have other owners of the same partitions. Reads of these partitions are refused, because acknowledged writes may be missing.",
		When:       "a member lacks data that the other owners can't give back",
		RaiseAfter: 30 * time.Second,
		ClearAfter: 10 * time.Second,
		Action:     "Put back the lost stores that still exist, as the runbook says. Then accept the loss of the others, if any.",
		Steps: []Step{
			{
				"`ringctl status` names the members and the partitions. A member's old data may still exist, for example on a disk that was not mounted. If so, put it back, at one member at a time. First run `ringctl repair`, which copies the member's new writes to the other owners. Then stop the member, move the subdirectory `store` of its data directory aside, put the old `store` in its place, and start the member.",
				"ringd_vnodes_incomplete",
			},
			{
				"With all owners up, run `ringctl repair incomplete --i-accept-data-loss`, even if you have put all stores back. The owners then answer reads with the data that they have. If a store is gone, restore a backup afterwards, if you have one.",
				"ringd_anti_entropy_objects_sent_total",
			},
		},
		More: "troubleshooting.md#several-owners-lost-their-data",
		remedy: always("Once every store that still exists is back, and with all owners up:",
			"repair", "incomplete", "--i-accept-data-loss"),
	},
	{
		Name:       "hints_near_limit",
		Severity:   Warning,
		check:      hintsNearLimit,
		Meaning:    "A member has little room left for hints, the writes that it keeps for owners that are down. Once its hints reach `hint_bytes_max`, it accepts no more. Writes then get fewer copies, or fail.",
		When:       "a member's hints take 80% of `hint_bytes_max`, or it refuses hints",
		Until:      "its hints take less than 60%, and it refuses none",
		RaiseAfter: 10 * time.Second,
		ClearAfter: 30 * time.Second,
		Action:     "Bring back or replace the absent member, or raise `hint_bytes_max`.",
		Steps: []Step{
			{
				"Find the member that is down, and start or replace it.", "ringd_peer_up",
			},
			{
				"If that member will be down for a while, and the disks have free space, raise the limit with `ringctl settings set hint_bytes_max SIZE`.", "ringd_hints_bytes",
			},
			{
				"If no member is down, check whether an owner refuses the hints meant for it because its disk is full. If no disk is full, raise the setting `transfer_rate`, so that hints are delivered faster.",
				"ringd_hints_delivered_total",
			},
		},
		More:   "troubleshooting.md#owners-dont-agree",
		remedy: withLeader(raiseHintLimit),
	},
	{
		Name: "repair_behind", Severity: Warning, check: repairBehind,
		Meaning:    "Anti-entropy has not compared two replicas of a partition for a long time, although both owners are up. One owner may lack writes, and the tombstones of deleted keys are not removed.",
		When:       "a comparison of two replicas is overdue although all members can be reached. It is overdue after five times `anti_entropy_every`, but never before 30 seconds",
		Until:      "no comparison is overdue",
		RaiseAfter: 5 * time.Minute, ClearAfter: 30 * time.Second,
		Action: "Fix what makes anti-entropy fail, or give it more bandwidth.",
		Steps: []Step{
			{
				"If the comparisons (anti-entropy sessions) fail, the alarm's detail has the last error. Usually the other owner's disk is full or failing: fix that first.",
				"ringd_anti_entropy_sessions_failed_total",
			},
			{
				"If `ringctl transfers` shows that the comparisons run without errors, they are too slow. Raise `transfer_rate` and `transfer_concurrency` with `ringctl settings set`.",
				"ringd_anti_entropy_bytes_sent_total",
			},
			{
				"An overloaded member slows its repair down. Reduce the load, or add members.", "ringd_admission_total",
			},
		},
		More:    "troubleshooting.md#owners-dont-agree",
		Inspect: "transfers",
	},
	{
		Name:       "move_stalled",
		Severity:   Warning,
		check:      moveStalled,
		Meaning:    "Rebalancing is stuck: slots are not moving to their new owners after a member has joined, begun to leave, or been lost. No data is lost.",
		When:       "no slot finishes its move to a new owner, and one of the moves is blocked. For example, its old owner can't be reached, or sends nothing",
		RaiseAfter: 2 * time.Minute,
		Unbroken:   true,
		ClearAfter: 10 * time.Second,
		Action:     "Fix or remove the member that the move waits for, or cancel the moves.",
		Steps: []Step{
			{
				"Check that the old and the new owner both run. The alarm's detail names them, and has the last error.",
				"ringd_peer_up",
			},
			{"If one of them is permanently lost, run `ringctl remove NAME`, and then `ringctl commit`.", "ringd_peer_up"},
			{"Check that the new owner's disk has free space.", "ringd_disk_full"},
			{"Check in `ringctl status` that there is a Raft leader.", "ringd_raft_has_leader"},
			{"If `transfer_rate` is very low, raise it with `ringctl settings set`.", "ringd_moved_bytes_total"},
			{"To give up the change of members, run `ringctl cancel`. You can't cancel a rebuild, which replaces the replicas of a lost member.", "ringd_moves_pending"},
		},
		More:    "members.md",
		Inspect: "transfers",
		remedy:  withLeader(cancelMoves),
	},
	{
		Name: "scrub_failing", Severity: Warning, check: scrubFailing,
		Meaning:    "A member's scrub, the regular check of all its stored data, has found corruption or is overdue. The member repairs any corruption that it has found, but its disk may corrupt more data.",
		When:       "a member's latest scrub has found corruption, or its next one is overdue. A scrub is overdue after twice `scrub_every`, but never before 30 seconds",
		Until:      "its last scrub is recent, and has found nothing",
		RaiseAfter: time.Minute, ClearAfter: 10 * time.Second,
		Action: "Check the member's disk, or fix what its scrub waits for. Then scrub again.",
		Steps: []Step{
			{
				"If the scrub has found corruption, read `dmesg` and the disk's SMART data on the member's host. If scrubs find corruption repeatedly, stop the member, run `ringctl replace-disk NAME`, and start the member on a new disk.", "ringd_scrub_findings",
			},
			{
				"If the scrub is overdue, `ringctl scrub status` says what it waits for. Usually another member is down or lacks data: fix that first.",
				"ringd_scrub_age_seconds",
			},
			{
				"If the scrub runs but takes too long, raise `transfer_rate` or `scrub_every` with `ringctl settings set`.",
				"ringd_scrub_progress_ratio",
			},
			{"Run `ringctl scrub start --wait`. A scrub without findings clears the alarm.", "ringd_scrub_findings"},
		},
		More:    "cluster.md#scrubs",
		Inspect: "scrub status",
	},
	{
		Name: "purge_late", Severity: Warning, check: purgeLate,
		Meaning:    "A member's purge is overdue, so deleted values stay in its files for longer than promised.",
		When:       "a member is purged only up to more than one and a half times `purge_every` ago, and at least 30 seconds ago",
		Until:      "it has completed a recent purge",
		RaiseAfter: time.Minute, ClearAfter: 10 * time.Second,
		Action: "Fix what the purge waits for, or raise transfer_rate.",
		Steps: []Step{
			{"If the alarm's detail says why the purge waits, fix that. The member tries again by itself. If a link to another site is down, restore it, wait five minutes, and run `ringctl purge`.", "ringd_purge_age_seconds"},
			{"If the purge runs but takes too long, raise `transfer_rate` or `purge_every` with `ringctl settings set`.", "ringd_purge_progress_ratio"},
		},
		More:    "cluster.md#erasing-deleted-data",
		Inspect: "status",
	},
}

func purgeLate(f ruleInput) []finding {
	if f.Storage == nil {
		return nil
	}
	every, p := f.State.Settings.PurgeEvery, f.Storage.Disk.Purge
	return f.own(every > 0 && p.Age-every/2 > every && p.Age > 30*time.Second,
		"its files may have values that were deleted %s ago, although a purge is due every %v%s",
		formatDuration(p.Age), every, suffix("the purge waits", p.Obstacle))
}

func scrubFailing(f ruleInput) []finding {
	every, s := f.State.Settings.ScrubEvery, f.Upkeep.Scrub
	if n := s.LastFindings + s.Findings; n > 0 {
		return f.own(true, "its scrub has found corruption; findings: %d", n)
	}
	return f.own(every > 0 && s.Age/2 > max(every, 15*time.Second),
		"it has completed no scrub for %s, although one is due every %v%s",
		formatDuration(s.Age), every, suffix("the scrub waits", s.Obstacle))
}

func dataLost(f ruleInput) []finding {
	n := len(f.Upkeep.Lost)
	return f.own(n > 0, "it lacks data of %d partitions, and too few of their other owners are complete", n)
}

func hintsNearLimit(f ruleInput) []finding {
	most := f.State.Settings.HintBytesMax // 0 means that hinted handoff is disabled
	refused := f.Transfers.HintsRefused - f.before.Transfers.HintsRefused
	return f.own(most > 0 && (refused > 0 || share(f.Upkeep.HintBytes, most) >= f.limit(0.8, 0.6)),
		"its hints take %s of %s; refused within %s: %d%s",
		formatBytes(f.Upkeep.HintBytes), formatBytes(most), formatDuration(Window), refused,
		suffix("can't be reached", joinNames(f.Unreachable())))
}

func raiseHintLimit(f ruleInput) Advice {
	limit := 2 * f.State.Settings.HintBytesMax
	return run("If the absent member takes longer, and the disks have room:",
		"settings", "set", "hint_bytes_max", bytesize.Format(limit))
}

func repairBehind(f ruleInput) []finding {
	every, oldest := f.State.Settings.AntiEntropyEvery, f.Upkeep.OldestCompare
	// Don't raise this alarm while a member is down: anti-entropy with it is bound to fail, and the
	// alarm member_unreachable reports the cause. But keep this alarm if it is already raised.
	return f.own(every > 0 && oldest > max(5*every, 30*time.Second) && (f.raised || len(f.Unreachable()) == 0),
		"a comparison has not succeeded for %s, although one is due every %v%s", formatDuration(oldest), every,
		suffix("last error", f.Transfers.LastFailure[handoff.KindAntiEntropy]))
}

func moveStalled(f ruleInput) []finding {
	if len(f.State.Moves) == 0 || len(f.State.Moves) != len(f.before.State.Moves) {
		return nil
	}
	for _, m := range f.State.Active() {
		if why := whyStalled(f, m); why != "" {
			members := f.State.Members
			return about("", true, "moves that wait: %d, such as that of partition %d from %s to %s: %s",
				len(f.State.Moves), m.Partition, members[m.From].Name, members[m.To].Name, why)
		}
	}
	return nil
}

func cancelMoves(f ruleInput) Advice {
	if slices.ContainsFunc(f.State.Moves, func(m replica.Move) bool { return m.Rebuild }) {
		return Advice{} // rebuilds can't be cancelled
	}
	return run("To give the change up:", "cancel")
}

// whyStalled returns why m, the transfer of a partition's replica, makes no progress. It returns ""
// if the move progresses, or if this member can't tell.
func whyStalled(f ruleInput, m replica.Move) string {
	parties := []ring.MemberID{m.From, m.To}
	if m.Rebuild {
		parties = f.State.Ring.Owners(m.Partition)
	} else if m.Adds {
		parties = append(parties, f.State.Ring.Owners(m.Partition)...)
	}
	if i := slices.IndexFunc(parties, func(id ring.MemberID) bool { return !f.Reaches(id) }); i >= 0 {
		return f.State.Members[parties[i]].Name + " can't be reached"
	}
	switch {
	case !f.Cluster.HasLeader:
		return "there is no leader"
	case m.To == f.Self && f.Storage != nil && f.Storage.Disk.Full:
		return "the disk of " + f.Name() + " is full"
	case m.From == f.Self && f.Transfers.MovesFailed > f.before.Transfers.MovesFailed:
		return "the attempts of " + f.Name() + " fail" + suffix("last error", f.Transfers.LastFailure[handoff.KindMove])
	case !m.Rebuild && m.From == f.Self && f.Transfers.MovedBytes == f.before.Transfers.MovedBytes:
		return f.Name() + " sends nothing" + suffix("last error", f.Transfers.LastFailure[handoff.KindMove])
	}
	return ""
}
