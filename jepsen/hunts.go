package main

// hunt says which runs should find a planted bug.
type hunt struct {
	plant             string
	workload, nemesis string
	// lacks says what is still missing to find the bug in a run. If it is set, workload and nemesis are
	// empty.
	lacks string
}

// summingUp is missing for bugs in how the records of a counter are summed up after once_window.
// Owners differ meanwhile, which the harness reports as a fault.
const summingUp = "a run that outlasts once_window, and a harness that lets owners differ while records are summed up"

// twoDisks is missing for bugs in what a former owner does with its data.
const twoDisks = "a disk that is lost between a move and the next delivery of hints, with what only it and the former owner had"

// packageTest is the reason for bugs that a test of their package finds in seconds.
const packageTest = "no run was tried: a test of the package finds it"

// simulated is the reason for bugs that the simulation finds in seconds.
const simulated = "no run was tried: the simulation finds it"

// hunts has one entry for each planted bug, sorted by name.
//
// The workload "set" only reads at the end, after all owners were compared and have what they lacked.
// So bugs of quorums and moves need workloads that read, and look at the owners, while faults go on.
// Bugs of moves also need many writes: --rate 1500 --clients 20. ringd forgets requests after a
// minute, so bugs of that need --time 3m.
var hunts = []hunt{
	{plant: "ack-before-fsync", workload: "set", nemesis: "disk-lose-unsynced,disk-slow"},
	{plant: "acknowledges-repeat-before-sync", workload: "set", nemesis: "disk-lose-unsynced,disk-slow"},
	{plant: "actor-kept-over-a-crash", workload: "set", nemesis: "disk-lose-unsynced,disk-slow"},
	{plant: "actor-survives-unclean-start", lacks: packageTest},
	{plant: "added-owner-does-not-catch-up", lacks: simulated},
	{plant: "anti-entropy-one-way", workload: "set", nemesis: "partition-halves"},
	{plant: "any-digest-confirms-a-read", lacks: simulated},
	{plant: "ballot-used-twice", workload: "strict", nemesis: "disk-lose-unsynced,disk-slow"},
	{plant: "batch-repeats-at-most-once", lacks: packageTest},
	{plant: "bundle-asks-only-its-own-vnode", lacks: simulated},
	{plant: "bundle-sends-its-first-key", lacks: simulated},
	{plant: "cache-keeps-older-generation", lacks: packageTest},
	{plant: "capability-ignores-leaving-members", lacks: packageTest},
	{plant: "class-changes-with-the-replicas", lacks: simulated},
	{plant: "closed-times-forgotten-in-a-crash", lacks: "repeats of forgotten requests at an owner that has just started: basket under kill met none in 150s"},
	{plant: "commit-follows-newer-revision", lacks: packageTest},
	{plant: "context-of-a-put-covers-what-was-not-read", workload: "replicas", nemesis: "partition-halves"},
	{plant: "context-of-another-key", workload: "register", nemesis: "kill-one"},
	{plant: "coordinator-acknowledges-twice", workload: "register", nemesis: "partition-one"},
	{plant: "counts-itself-among-its-sources", workload: "keyspace", nemesis: "wipe-store,partition-one"},
	{plant: "covers-siblings-older-than-own-write", workload: "sessions", nemesis: "kill-one"},
	{plant: "deleted-name-is-free-at-once", lacks: simulated},
	{plant: "deleted-type-keeps-its-hints", lacks: simulated},
	{plant: "deletion-forgotten-unseen", workload: "deletes", nemesis: "partition-halves,kill"},
	{plant: "deletion-frees-a-shared-slot", lacks: simulated},
	{plant: "delivery-claims-later-hints", lacks: packageTest},
	{plant: "denies-write-on-its-way-to-disk", workload: "register", nemesis: "restart-rolling,disk-slow"},
	{plant: "done-write-reported-as-refused", lacks: packageTest},
	{plant: "drop-is-forgotten-with-seen", lacks: packageTest},
	{plant: "drop-keeps-unseen-values", lacks: simulated},
	{plant: "drop-without-a-majority", lacks: simulated},
	{plant: "entries-page-skips-rest-of-leaf", lacks: "a partition with more than a thousand keys in a leaf of its hash tree"},
	{plant: "epoch-not-checked", workload: "keyspace", nemesis: "membership"},
	{plant: "expired-requests-are-taken", workload: "basket", nemesis: "kill-one"},
	{plant: "feed-forgets-deletions", lacks: simulated},
	{plant: "feed-ignores-the-floor", lacks: simulated},
	{plant: "feed-read-leaves-out-the-source", lacks: simulated},
	{plant: "feed-scan-keeps-its-goal", lacks: simulated},
	{plant: "feed-tells-what-one-owner-has", lacks: simulated},
	{plant: "fence-not-persisted", workload: "keyspace", nemesis: "membership,kill"},
	{plant: "fenced-owner-takes-replicated-writes", workload: "keyspace", nemesis: "membership"},
	{plant: "filled-objects-stay-unindexed", lacks: packageTest},
	{plant: "fills-over-objects", lacks: packageTest},
	{plant: "fills-without-large-values", lacks: packageTest},
	{plant: "former-owner-begins-with-nothing", lacks: twoDisks},
	{plant: "former-owner-keeps-it-to-itself", lacks: twoDisks},
	{plant: "former-owner-trusts-earlier-life", lacks: packageTest},
	{plant: "free-space-counts-root-blocks", lacks: packageTest},
	{plant: "give-back-leaves-out-unknown-types", lacks: packageTest},
	{plant: "hint-dropped-with-what-was-merged-into-it", workload: "set", nemesis: "flapping"},
	{plant: "hint-limit-for-each-executor", lacks: packageTest},
	{plant: "hints-dropped-when-refused", workload: "set", nemesis: "partition-halves,kill"},
	{plant: "incomplete-owner-answers-reads", workload: "keyspace", nemesis: "wipe-store"},
	{plant: "increment-that-is-tried-again-counts-twice", workload: "count", nemesis: "partition-halves,kill"},
	{plant: "increments-beside-each-other-are-lost", workload: "tally", nemesis: "partition-halves,kill"},
	{plant: "index-is-built-after-a-restart", lacks: simulated},
	{plant: "index-misses-filled-objects", lacks: packageTest},
	{plant: "index-misses-unread-stores", lacks: simulated},
	{plant: "indexed-leaf-misses-writes", lacks: simulated},
	{plant: "journal-outlives-a-drop", lacks: packageTest},
	{plant: "journal-revives-deleted-records", lacks: packageTest},
	{plant: "journal-ring-overwrites-values", lacks: packageTest},
	{plant: "keeps-records-that-were-dropped", workload: "keyspace", nemesis: "membership"},
	{plant: "keeps-sums-of-last-clean-stop", workload: "keyspace", nemesis: "restart-rolling,kill"},
	{plant: "large-read-above-all-room", lacks: packageTest},
	{plant: "last-write-wins-by-wall-clock", workload: "set", nemesis: "partition-halves"},
	{plant: "lone-clock-expires-values", lacks: packageTest},
	{plant: "look-before-write-asks-r-owners", lacks: packageTest},
	{plant: "majority-read-counts-a-fallback", workload: "register", nemesis: "partition-halves"},
	{plant: "majority-write-counts-a-hint", workload: "register", nemesis: "partition-halves"},
	{plant: "moved-without-a-fence", workload: "keyspace", nemesis: "membership"},
	{plant: "new-owner-serves-unsettled", workload: "keyspace", nemesis: "membership"},
	{plant: "new-slot-is-told-of-old-hints", lacks: simulated},
	{plant: "not-found-on-read-error", workload: "set", nemesis: "disk-error,kill"},
	{plant: "offer-outlasts-a-comparison", lacks: packageTest},
	{plant: "offer-replaces-a-state", lacks: packageTest},
	{plant: "offer-shares-its-ballot", lacks: packageTest},
	{plant: "offer-to-all-owners", lacks: packageTest},
	{plant: "older-copy-of-the-directory-goes-on", workload: "set", nemesis: "restore-older-copy"},
	{plant: "one-majority-for-all-types", lacks: packageTest},
	{plant: "own-write-covers-earlier-ones", lacks: packageTest},
	{plant: "own-write-replaced-where-it-is-known-only", workload: "sessions", nemesis: "link-slow,partition-halves"},
	{plant: "promise-not-synced", workload: "strict", nemesis: "disk-lose-unsynced,disk-slow,flapping"},
	{plant: "query-believes-one-owner", workload: "queries", nemesis: "kill,partition-halves"},
	{plant: "query-needs-all-owners", workload: "queries", nemesis: "kill,partition-halves"},
	{plant: "query-of-a-half-built-index", lacks: simulated},
	{plant: "quorums-stay-small-during-a-raise", lacks: simulated},
	{plant: "range-asks-one-owner", workload: "ranges", nemesis: "kill,partition-halves"},
	{plant: "range-goes-beyond-a-full-page", lacks: simulated},
	{plant: "range-shows-an-unchosen-state", lacks: simulated},
	{plant: "range-stays-in-its-first-collection", lacks: simulated},
	{plant: "read-answered-before-fsync", workload: "sessions", nemesis: "disk-lose-unsynced,disk-slow"},
	{plant: "read-repair-writes-the-older", workload: "set", nemesis: "flapping"},
	{plant: "read-without-a-majority", workload: "strict", nemesis: "partition-halves"},
	{plant: "reaping-stops-after-refusal", lacks: packageTest},
	{plant: "rebuilt-owner-votes-too-early", workload: "strict", nemesis: "membership,partition-one"},
	{plant: "records-dropped-before-their-sum-is-known", lacks: summingUp},
	{plant: "records-summed-up-by-the-clock", lacks: "a partition that outlasts once_window, a minute"},
	{plant: "records-summed-up-twice", lacks: summingUp},
	{plant: "refused-large-read-stays-counted", lacks: packageTest},
	{plant: "refused-request-keeps-its-bytes", lacks: packageTest},
	{plant: "refused-while-another-may-apply", workload: "claims", nemesis: "pause,flapping"},
	{plant: "register-lost-in-a-move", workload: "strict", nemesis: "membership,partition-one"},
	{plant: "removal-takes-what-was-added-beside-it", workload: "basket", nemesis: "kill-one"},
	{plant: "removal-undoes-add-in-other-set", lacks: packageTest},
	{plant: "rests-are-not-compared", lacks: simulated},
	{plant: "retry-of-a-write-counts-twice", workload: "register", nemesis: "flapping,loss"},
	{plant: "roots-miss-filled-objects", lacks: packageTest},
	{plant: "scan-misses-writes-behind-it", lacks: packageTest},
	{plant: "scan-trusts-what-it-finds", lacks: packageTest},
	{plant: "seen-kept-when-a-slot-was-dropped", workload: "keyspace", nemesis: "membership"},
	{plant: "seen-kept-when-data-was-lost", lacks: "a nemesis that corrupts records on disk"},
	{plant: "settled-before-the-last-comparison", workload: "keyspace", nemesis: "membership"},
	{plant: "shared-term-known-to-one", lacks: packageTest},
	{plant: "shared-term-outlasts-a-life", lacks: packageTest},
	{plant: "skips-what-one-answer-could-not-hold", lacks: "a workload with large values"},
	{plant: "source-of-a-new-slot-serves-on", lacks: simulated},
	{plant: "spent-requests-are-not-remembered", workload: "basket", nemesis: "kill-one"},
	{plant: "stale-fetch-is-used", lacks: packageTest},
	{plant: "start-after-recovery-refused", lacks: packageTest},
	{plant: "stores-over-any-version", lacks: simulated},
	{plant: "sweep-trusts-own-clock", lacks: packageTest},
	{plant: "sweeps-without-condition", lacks: "a workload with values that expire"},
	{plant: "sync-releases-later-writes", lacks: packageTest},
	{plant: "tombstone-reaped-by-age", workload: "deletes", nemesis: "partition-halves,kill"},
	{plant: "two-attempts-of-an-increment-add-up", lacks: summingUp},
	{plant: "union-merge-without-causality", workload: "register", nemesis: "partition-halves"},
	{plant: "versions-miss-moved-records", lacks: packageTest},
	{plant: "versions-outlive-a-drop", lacks: simulated},
	{plant: "vote-for-an-offer-counts-for-more", lacks: packageTest},
	{plant: "vote-for-an-older-ring", workload: "strict", nemesis: "membership,partition-one"},
	{plant: "vote-for-member-that-does-not-answer", lacks: packageTest},
}
