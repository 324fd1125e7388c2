package plants

// inputs are mistakes in what a correct rule is given: the wrong clock, count, size or members.
var inputs = []Plant{
	{
		Name:    "refused-large-read-stays-counted",
		Mistake: "a large read that is refused because too many wait is never taken off the count, so in the end all large reads are refused",
		Edits: []Edit{{
			File: "internal/member/coordinator/large_reads.go",
			Old:  "defer l.waiting.Add(-1)\n\tif l.waiting.Add(1) > largeReadsWaitingMax {\n\t\treturn nil, errLargeReads\n\t}",
			New:  "if l.waiting.Add(1) > largeReadsWaitingMax {\n\t\treturn nil, errLargeReads\n\t}\n\tdefer l.waiting.Add(-1)",
		}},
		Tested: &Tested{Package: "./internal/member/coordinator", Test: "TestLargeReadsAreBounded"},
	},
	{
		Name:    "sweep-trusts-own-clock",
		Mistake: "the sweep goes by this member's clock alone, so a clock that is ahead deletes values that have not expired",
		Edits: []Edit{{
			File: "internal/member/start.go",
			Old:  "return now.Earliest, now.Known()",
			New:  "return now.Latest, true",
		}},
		Tested: &Tested{Package: "./internal/member", Test: "TestUpkeepOfAMemberThatIsAlone"},
	},
	{
		Name:    "removal-undoes-add-in-other-set",
		Mistake: "a removal from one set of a map drops an earlier addition of the same element to another set in the same update",
		Edits: []Edit{{
			File: "client/update.go",
			Old:  "return proto.Equal(a, b)",
			New:  "return a.GetKind() == b.GetKind()",
		}},
		Tested: &Tested{Package: "./client", Test: "TestAddAndRemoveInOneUpdate"},
	},
	{
		Name:    "free-space-counts-root-blocks",
		Mistake: "free space includes the blocks reserved for root, so the disk fills up before writes are refused",
		Edits: []Edit{{
			File: "storage/pebblestore/free_space.go",
			Old:  "usage.AvailBytes",
			New:  "usage.TotalBytes-usage.UsedBytes",
		}},
		Tested: &Tested{Package: "./internal/member/data", Test: "TestFreeSpaceIsWhatDfShows"},
	},
	{
		Name:    "capability-ignores-leaving-members",
		Mistake: "a leaving member of an older release does not count for capabilities, so a feature is used while it still hands over its data",
		Edits: []Edit{{
			File: "cluster/state/capability.go",
			Old:  "if !m.Gone && !m.Has(c)",
			New:  "if !m.Gone && !m.Leaving && !m.Has(c)",
		}},
		Tested: &Tested{Package: "./cluster/state", Test: "TestUpgrade"},
	},
}
