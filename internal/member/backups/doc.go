// Package backups lets the members of a cluster take turns at backing it up.
//
// A member with a place for backups claims a run in the agreed state when one is due, and is then the runner. It makes
// the backup with package vault, reports every few seconds, removes old backups, and gives up its claim. Every member,
// also one without such a place, tells the age of the last backup. DESIGN.md has the reasons.
package backups
