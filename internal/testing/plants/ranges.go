package plants

// wrongRange matches the violations of listings in key order.
var wrongRange = []string{"the range "}

var ranges = []Plant{
	{
		Name:    "range-asks-one-owner",
		Mistake: "a range reads one owner of each partition, which may lack acknowledged writes and deletions",
		Edits: []Edit{{
			File: "quorum/ranges.go",
			Old:  "r.pages = append(r.pages,",
			New:  "views[i].Quorums.R = 1\n\t\tr.pages = append(r.pages,",
		}, {
			File: "quorum/scan.go",
			Old:  "scanQuorum{need: v.Quorums.R}",
			New:  "scanQuorum{need: 1}",
		}},
		Simulated: &Simulated{Ranges: true, Seed: 2, Violations: wrongRange},
	},
	{
		Name:    "range-asks-an-incomplete-owner",
		Mistake: "an owner that has lost its data answers a range, which misses the keys that the other owner in its majority lacks",
		Edits: []Edit{{
			File: "vnode/incomplete.go",
			Old:  "case replica.Store, replica.Coordinate, replica.Import:",
			New:  "case replica.Store, replica.Coordinate, replica.Import, replica.MemberScan:",
		}},
		Simulated: &Simulated{Soon: true, StaleOwner: true, Violations: wrongRange},
	},
	{
		Name:    "range-goes-beyond-a-full-page",
		Mistake: "a range goes on to the farthest end of the partitions' pages, and skips the keys that the others have not sent",
		Edits: []Edit{{
			File: "internal/format/scanpage/scanpage.go",
			Old:  "o.Nearer(left.Through, right.Through)",
			New:  "max(left.Through, right.Through)",
		}},
		Simulated: &Simulated{Ranges: true, Violations: wrongRange},
	},
	{
		Name:    "range-stays-in-its-first-collection",
		Mistake: "a range that begins in a collection reads only that partition, although it ends in another collection",
		Edits: []Edit{{
			File: "internal/feature/ordered/query.go",
			Old:  ".Intersect(q.Keys) == q.Keys",
			New:  ".Contains(q.Keys.From)",
		}},
		Simulated: &Simulated{Ranges: true, Violations: wrongRange},
	},
	{
		Name:    "range-shows-an-unchosen-state",
		Mistake: "a range shows the latest state of a strict key, which a majority may never accept",
		Edits: []Edit{{
			File: "quorum/ranges.go",
			Old:  "all...), Unconfirmed: true",
			New:  "all...)",
		}, {
			File: "quorum/scan_merge.go",
			Old:  "verdict == replica.ScanUnsure ||",
			New:  "(verdict == replica.ScanUnsure && !o.IsRegister()) ||",
		}},
		Simulated: &Simulated{Ranges: true, Seed: 34, Violations: unordered},
	},
}
