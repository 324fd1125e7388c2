package metrics

func transactionFamilies() []*Family {
	return section("Transactions", always,
		counted("transaction_lock_waits_total",
			"How often a transaction or a waiting write of this member has found a strict key locked. It grows with contention.",
			func(s *Set) *Counter { return &s.LockWaits }),
		counted("transaction_joint_total",
			"Transactions that this member has carried out in one phase, without locks.",
			func(s *Set) *Counter { return &s.JointTransactions }),
		counted("transaction_shared_reads_total",
			"Transactions that this member has answered from a read for several that waited for the same keys: snapshots, and refusals without a lock.",
			func(s *Set) *Counter { return &s.SharedTransactionReads }),
		counted("transaction_keys_settled_total",
			"Keys, also those of Redis, that this member has settled because a transaction had left them for a second. It grows when members fail.",
			func(s *Set) *Counter { return &s.KeysSettled }),
	)
}
