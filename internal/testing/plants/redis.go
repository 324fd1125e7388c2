package plants

const modelOfRedis = "./internal/testing/model/redis"

var redis = []Plant{
	{
		Name:    "locked-key-gives-up-its-pages",
		Mistake: "a runner rewrites the pages of a Redis key that a transaction has just locked, which then commits a root whose pages are collected",
		Edits: []Edit{{
			File: "internal/feature/redis/keyset/pages.go",
			Old:  " && g.holderOf(e.Name) == nil {",
			New:  " {",
		}},
		Tested: &Tested{modelOfRedis, "TestALockInTheRoundOfAWrite"},
	},
	{
		Name:    "pages-of-a-transaction-are-collected",
		Mistake: "the collector deletes the pages that a transaction has stored and not yet staged, so a renamed Redis key can't be read",
		Edits: []Edit{{
			File: "internal/feature/redis/keyset/page_usage.go",
			Old:  "isNamed || u.IsUndecided(id)",
			New:  "isNamed",
		}},
		Tested: &Tested{modelOfRedis, "TestARenameOutOfThePrimary"},
	},
	{
		Name:    "page-is-read-from-its-beginning",
		Mistake: "a Redis list or stream forgets that the first elements of a page were removed, so a queue repeats some jobs and loses others",
		Edits: []Edit{{
			File: "internal/feature/redis/paged/seq.go",
			Old:  "find(p.span.from + offset)",
			New:  "find(offset)",
		}},
	},
	{
		Name:    "runner-wakes-nobody",
		Mistake: "a runner does not tell that a Redis key was filled, so each blocked pop waits until it looks by itself",
		Edits: []Edit{{
			File: "internal/feature/redis/store/runner.go",
			Old:  "r.afterWaking(err, func() {",
			New:  "r.loop.do(func() {",
		}},
		Tested: &Tested{"./internal/feature/redis/store", "TestEveryWayToFillAKeyWakes"},
	},
}
