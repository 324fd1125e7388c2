package plants

// The plants in this file break the handling of crashes and failing disks.
var durability = []Plant{
	{
		Name:    "ack-before-fsync",
		Mistake: "owners acknowledge a write when it is in the batch, not when the batch is synced: power loss at W owners loses it",
		Source:  "NATS JetStream's default sync_interval of two minutes; Cassandra's commitlog_sync: periodic",
		Edits: []Edit{
			{
				File: "vnode/coordinate.go",
				Old:  "		p.answerAfter(first.before.DiskKey, replica.Committed{})\n",
				New:  "		p.answerNow(replica.Committed{})\n",
			},
			{
				File: "vnode/store.go",
				Old:  "p.answerAfter(s.DiskKey, replica.StoreAnswer{Durable: true, Changed: isChanged})",
				New:  "p.answerNow(replica.StoreAnswer{Durable: true, Changed: isChanged})",
			},
		},
		// Acknowledged with w=1 by an owner that then lost it: the value, or that there
		// ever was one, is missing in the end.
		Simulated: &Simulated{Soon: true, Seed: 100, Violations: []string{"which was acknowledged or read", "lost some of what clients were told", stale, counted}},
	},
	{
		Name:    "read-answered-before-fsync",
		Mistake: "a read answers what is in a batch that is not synced yet, and may be lost",
		Edits: []Edit{{
			File: "vnode/read.go",
			Old:  "p.answerAfter(s.DiskKey, answer)",
			New:  "p.answerNow(answer)",
		}},
		Simulated: &Simulated{Violations: []string{"which was acknowledged or read", "lost some of what clients were told", stale, counted}},
		Tested:    &Tested{Package: "./vnode", Test: "TestReadWaitsForTheSyncThatCoversIt"},
	},
	{
		Name:    "not-found-on-read-error",
		Mistake: "a record that can't be read, or is corrupt, counts as one that is not there",
		Edits: []Edit{{
			File: "vnode/internal/records/objects.go",
			Old: `	if err != nil || !found {
		return StoredObject{Key: k, DiskKey: diskKey}, err
	}
	s, err := b.Decode(k, encoded)
	s.DiskKey = diskKey
	return s, err
`,
			New: `	if err != nil || !found {
		return StoredObject{Key: k, DiskKey: diskKey}, nil
	}
	s, err := b.Decode(k, encoded)
	if err != nil {
		s = StoredObject{Key: k}
	}
	s.DiskKey = diskKey
	return s, nil
`,
		}},
		Simulated: &Simulated{Soon: true, Seed: 1798225401003577, Violations: []string{"the hash tree of partition", "which was acknowledged or read", stale, counted}},
	},
	{
		Name:    "seen-kept-when-data-was-lost",
		Mistake: "a vnode that lost a record still says that it has seen its writes: the other owners' copies count as deleted",
		Source:  "riak_kv#679 is of the same kind: causality outlives the data",
		Edits: []Edit{{
			File: "vnode/reset.go",
			Old: `	p.session = antiEntropySession{}
	p.forgetSeen()
`,
			New: `	p.session = antiEntropySession{}
`,
		}},
		Simulated: &Simulated{Violations: []string{stale, counted, "which was acknowledged or read"}},
		Tested:    &Tested{Package: "./vnode", Test: "TestChecksRebuildTheIndexes"},
	},
	{
		Name:    "seen-kept-when-a-slot-was-dropped",
		Mistake: "a vnode that dropped its data still claims to have seen those writes, so it treats them as deleted when it gets a slot again",
		Edits: []Edit{{
			File: "vnode/reset.go",
			Old:  "	p.forgetSeen()\n}",
			New:  "}",
		}},
		Simulated: &Simulated{Soon: true, Seed: 3127, Violations: []string{stale, "which was acknowledged or read", counted}},
	},
	{
		Name:    "absent-at-one-owner-is-deleted",
		Mistake: "a read takes a record that one owner has silently lost for deleted, and read repair deletes the other copies",
		Edits: []Edit{{
			File: "quorum/dispute.go",
			Old:  "refuters := soleRefuters(all)",
			New:  "refuters := soleRefuters(nil)",
		}},
		Simulated: &Simulated{Soon: true, Violations: []string{"silent loss at"}},
		Tested:    &Tested{Package: "./quorum", Test: "TestDisputes"},
	},
	{
		Name:    "incomplete-owner-answers-reads",
		Mistake: "an owner whose data were lost, or that is still to get them, answers reads with what it has",
		Source:  "Cassandra with auto_bootstrap: false on a node that is new or was emptied",
		Edits: []Edit{{
			File: "vnode/incomplete.go",
			Old:  "case replica.Store, replica.Coordinate, replica.Import:",
			New:  "case replica.Store, replica.Coordinate, replica.Import, replica.Read:",
		}, {
			File: "vnode/read.go",
			Old: `	if err := p.absence.verifyIf(m.Verified, m.Key); err != nil {
		return err
	}
	if p.readUnread(&m) {
`,
			New: `	if p.readUnread(&m) {
`,
		}},
		Simulated: &Simulated{Violations: []string{stale, counted}},
		Tested:    &Tested{Package: "./vnode", Test: "TestIncompleteVnode"},
	},
	{
		Name:    "older-copy-of-the-directory-goes-on",
		Mistake: "a member whose data directory is an older copy takes over the count of starts that it hears of, and serves with what it had then",
		Edits: []Edit{{
			File: "cluster/state/start.go",
			Old:  "\treturn r, oldDirectoryError(r.Count, count)",
			New:  "\treturn StartRecord{Count: count}, nil",
		}},
		Tested: &Tested{Package: "./cluster/state", Test: "TestLearn"},
	},
	{
		Name:    "keeps-records-that-were-dropped",
		Mistake: "a vnode that dropped the data of a slot still has records in memory, and answers with them when the slot comes back",
		Edits: []Edit{{
			File: "vnode/cache/cache.go",
			Old:  "			c.records.clear()\n",
			New:  "",
		}},
		Simulated: &Simulated{Violations: []string{stale, counted, "the hash tree of", "which was acknowledged or read"}},
		Tested:    &Tested{Package: "./vnode/cache", Test: "TestCacheReadsAsTheEngine"},
	},
}
