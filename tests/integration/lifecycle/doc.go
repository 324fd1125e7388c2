// Package lifecycle tests members that start, stop, join, leave, lose their disks, and come back.
// It has only tests.
package lifecycle
