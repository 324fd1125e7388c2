package metrics

func redisStoreFamilies() []*Family {
	return section("Redis' keys", always,
		counted("redis_writes_total",
			"Writes that this member has begun for Redis' commands. Commands that wait for the same key share one.",
			func(s *Set) *Counter { return &s.RedisWrites }),
		counted("redis_repeats_total", "Batches of commands that this member has retried, because an owner was silent or had failed.",
			func(s *Set) *Counter { return &s.RedisRepeats }),
		counted("redis_transactions_total",
			"Transactions that this member has committed with locks. Keys with a common `{tag}` need none, and `ringd_transaction_joint_total` counts the others without.",
			func(s *Set) *Counter { return &s.RedisTransactions }),
		counted("redis_shared_commits_total",
			"Commands, scripts and `MULTI`s that this member has committed in one transaction with those of other clients, because they waited for the same keys.",
			func(s *Set) *Counter { return &s.RedisSharedCommits }),
		counted("redis_lock_waits_total", "How often a command of this member has found a key locked.",
			func(s *Set) *Counter { return &s.RedisWaits }),
		counted("redis_locks_settled_total",
			"How often this member has removed the lock of a transaction that had ended, or seemed dead or deadlocked.",
			func(s *Set) *Counter { return &s.RedisSettled }),
		plain("redis_garbage_lag_seconds",
			"For how long this member has been freeing the unused pages of large keys, or retrying, without finishing a pass.",
			func(s *scrape) float64 { return s.RedisGarbageLag.Seconds() }),
	)
}
