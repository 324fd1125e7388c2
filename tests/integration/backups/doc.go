// Package backups tests the backups that members make on a schedule.
// It has only tests.
package backups
