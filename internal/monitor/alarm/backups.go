package alarm

import "time"

// staleAfterIntervals is after how many times backup_every the last backup is stale. So one slow or failed run is no alarm.
const staleAfterIntervals = 3

// backupRules are about the backups that the cluster makes itself.
var backupRules = []*Rule{
	{
		Name: "backup_stale", Severity: Warning, check: backupStale,
		Meaning: "The cluster's scheduled backups have stopped, or have never worked. If the cluster were lost now, so would be all writes since the last good backup.",
		When:    "the last verified backup began more than three times `backup_every` ago, or there is none after that time", RaiseAfter: 5 * time.Second, ClearAfter: 2 * time.Second,
		Action: "Remove the cause of the last error. The cluster tries again by itself.",
		Steps: []Step{
			{"`ringctl status` shows the last error, and the member that had it. Check the store, and that member's key file and credentials. `ringctl backup now` tries again at once.", "ringd_backup_failures"},
			{"If a backup is under way, it may take longer than `backup_every` allows. Raise that setting, or `transfer_rate`.", "ringd_backup_duration_seconds"},
			{"If no run begins, check that a member with `--backup-to` is up, that there is a leader, and that all members are upgraded.", "ringd_backup_running"},
			{"If the cluster is to make no more backups, say so with `ringctl settings set backup_every 0`.", "ringd_backup_age_seconds"},
		},
		More: "backup.md",
	},
}

func backupStale(f facts) []finding {
	b := f.Backups
	every := b.GetEvery().AsDuration().Seconds()
	if every == 0 || b.AgeSeconds <= staleAfterIntervals*every {
		return nil
	}
	detail := "no backup has succeeded in " + spokenSeconds(b.AgeSeconds)
	if b.Last != nil {
		detail = "the last good backup began " + spokenSeconds(b.AgeSeconds) + " ago"
	}
	if b.Runner != "" {
		detail += "; member " + b.Runner + " is making one"
	} else if b.Error == "" {
		detail += "; no member has begun one since"
	}
	return []finding{{detail: detail + suffix("last error", b.Error)}}
}
