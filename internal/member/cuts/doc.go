// Package cuts tells a backup which keys transactions have used while it ran, so that the backup
// contains each transaction completely or not at all. The member that the backup calls queries all
// members, which query their vnodes. internal/feature/backup/cut/DESIGN.md describes the protocol.
package cuts
