// Package clientseries makes and recognises request ids that belong to series (see [causal.NewSeries]).
// A key or an entity remembers only the latest id of each series, however many requests it gets.
//
// The Go client and the members take such ids from a [Pool]. An HTTP client keeps its series itself, and
// sends idempotency keys that [Parse] turns into ids. A write of a strict key or an increment under such
// an id needs no receipt.
package clientseries
