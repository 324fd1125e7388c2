// Package term says what a secondary index holds: which terms a value has, how they sort, and which of them a query wants.
// It does no I/O.
//
// Vnodes store what [Codes] returns, and find an old value's entries by calling it again. So its results are a stored
// format: a change needs a new version of the vnode's record of its indexes, which has them built anew.
package term
