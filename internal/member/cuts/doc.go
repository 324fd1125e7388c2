// Package cuts is a member's part in keeping transactions whole in backups. The member that a backup calls asks all others, and
// each of them asks its vnodes. internal/backup/cut/DESIGN.md has the protocol.
package cuts
