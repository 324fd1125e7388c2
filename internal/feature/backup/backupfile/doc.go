// Package backupfile writes and reads backups: single files, chains of a full backup and later
// ones, and the directory that holds them. It does not talk to a cluster. DESIGN.md describes the
// format.
//
// A reader returns nothing whose checksum it has not verified. It holds one frame of each backup in memory.
package backupfile
