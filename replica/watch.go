package replica

// WatchTransactions asks a local vnode which of its keys were part of a multi-key transaction at
// any time since the previous round's request. Round 0 starts a watch, and the latest round may be
// repeated. A vnode that can't list all these keys refuses the request.
type WatchTransactions struct {
	ID    uint64
	Round int
	// Ends tells the vnode to stop the watch instead of listing keys.
	Ends bool
}

// WatchTransactionsAnswer lists, in order, the keys that transactions have used since the previous
// round.
type WatchTransactionsAnswer struct{ Keys []Key }

func (WatchTransactions) message()       {}
func (WatchTransactionsAnswer) message() {}
