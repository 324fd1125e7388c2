// Package restoring writes a backup into a cluster: first settings and bucket types, then the records, then the users.
//
// Every step compares with what the cluster has before it writes. So a restore may be repeated at any time, and the
// journal only saves work.
package restoring
