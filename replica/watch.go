package replica

// WatchTransactions asks a vnode of the same member which of its keys were part of a transaction over several keys, at any
// time since the request of the round before. Round 0 begins a watch. A vnode that can't know all these keys refuses.
type WatchTransactions struct {
	ID    uint64
	Round int
	// Ends ends the watch instead.
	Ends bool
}

// WatchTransactionsAnswer has the keys, in order.
type WatchTransactionsAnswer struct{ Keys []Key }

func (WatchTransactions) message()       {}
func (WatchTransactionsAnswer) message() {}
