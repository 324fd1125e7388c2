// Package vault keeps encrypted backups in a directory or an S3 bucket. It makes them, lists them,
// opens them for a restore, and removes old ones. Members and ringctl both use it. DESIGN.md has
// the layout and the reasons.
//
// Several backups may write to one vault concurrently, without a lock: none overwrites what another
// has written.
package vault
