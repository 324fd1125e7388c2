package plants

// The plants in this file break the data types that merge automatically.
var dataTypes = []Plant{
	{
		Name:    "increment-that-is-tried-again-counts-twice",
		Mistake: "the record of an increment is named by its attempt, and not by its request: each attempt has a record of its own",
		Edits: []Edit{{
			File: "internal/request/update.go",
			Old:  "\t\tpart = crdt.Record(u.options.Request)\n",
			New:  "\t\tattempt := u.options.Request\n\t\tattempt[len(attempt)-1] = byte(clock.Now().UnixNano())\n\t\tpart = crdt.Record(attempt)\n",
		}, {
			File: "internal/request/update.go",
			Old:  "\t\"github.com/ringd/ringd/replica/crdt\"\n",
			New:  "\t\"github.com/ringd/ringd/replica/crdt\"\n\t\"github.com/ringd/ringd/internal/base/clock\"\n",
		}},
		Tested: &Tested{Package: "./internal/front/grpc", Test: "TestWritesOfChanges"},
	},
	{
		Name:    "increments-beside-each-other-are-lost",
		Mistake: "an increment builds on one sibling of the counter but replaces all of them, so concurrent increments are lost",
		Edits: []Edit{{
			File: "replica/crdt/apply.go",
			Old:  "\treturn s.Add(d, delta)",
			New:  "\ts, _ = SumOf(o.Siblings[:min(len(o.Siblings), 1)])\n\treturn s.Add(d, delta)",
		}},
		Tested: &Tested{Package: "./replica/crdt", Test: "TestCounter"},
	},
	{
		Name:    "records-summed-up-twice",
		Mistake: "counter records that are already in the sum, but not yet removed, are added again",
		Edits: []Edit{{
			File: "replica/crdt/folding.go",
			Old:  "if !isAdded && r.requestTime <= f.closed {",
			New:  "if r.requestTime <= f.closed {",
		}},
		Tested: &Tested{Package: "./vnode", Test: "TestRecordsAreSummedUp"},
	},
	{
		Name:    "removal-takes-what-was-added-beside-it",
		Mistake: "a removal replaces all siblings at its coordinator, instead of only those that its context covers",
		Edits: []Edit{{
			File: "vnode/write_planner.go",
			Old:  "(m.Write.Change.Blind() && !m.Write.Delete)",
			New:  "m.Write.Change.Blind()",
		}},
		Tested: &Tested{Package: "./vnode", Test: "TestWritesWithoutAContext"},
	},
}
