// Package strict tests strict keys and their transactions on whole members.
// It has only tests.
package strict
