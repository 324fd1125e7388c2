package plants

// These match the violations of runs with sites.
var (
	lostAtSite = []string{"is lost at site", "the sites differ", counted, "increments were acknowledged", "are lost at site"}
	backAtSite = []string{"and that is back", "the sites differ"}
)

// sites has plants for the rules of internal/feature/site/DESIGN.md.
var sites = []Plant{
	{
		Name:    "site-dot-covers-earlier-dots",
		Mistake: "rule 1: an owner takes a dot of another site for proof that it has the actor's earlier writes",
		Edits: []Edit{{
			File: "vnode/cell_import.go",
			Old:  "\t\tif isChanged {\n",
			New:  "\t\tp.addImported(replica.Imported{Type: c.Type, Class: p.view.Types[c.Type].Class, Writes: replica.CellVectors{}.JoinPart(c.part, c.parts, replica.CellVectors{incoming.Context})})\n\t\tif isChanged {\n",
		}},
		Simulated: &Simulated{Sites: true, Violations: lostAtSite},
	},
	{
		Name:    "site-goal-is-taken-last",
		Mistake: "rule 2: the goal of a comparing pass is what the source knows at its last page",
		Edits: []Edit{{
			File: "internal/feature/site/pass/compare.go",
			Old:  "if c.sourceIncarnation == 0 {",
			New:  "if true {",
		}},
		Simulated: &Simulated{Sites: true, Seed: 3, Violations: lostAtSite},
	},
	{
		Name:    "site-goal-counts-for-all-cells",
		Mistake: "rule 3: the goal of one cell is adopted for the whole partition",
		Edits: []Edit{{
			File: "vnode/cell_import.go",
			Old:  "none.JoinPart(c.part, c.parts, m.Goal)",
			New:  "replica.CellVectors{m.Goal.Common()}",
		}},
		Simulated: &Simulated{Sites: true, Violations: lostAtSite},
	},
	{
		Name:    "site-goal-leaves-out-imports",
		Mistake: "rule 4: a hub passes on objects, but not what it knows of their sites",
		Edits: []Edit{{
			File: "vnode/cell.go",
			Old:  "imported.Join(replica.CellVectors{seen})",
			New:  "imported[:0].Join(replica.CellVectors{seen})",
		}},
		Simulated: &Simulated{Sites: true, Violations: []string{"keeps the tombstone", "the sites differ"}},
	},
	{
		Name:    "site-forgets-uncovered-deletion",
		Mistake: "rule 5: a tombstone goes although known does not cover the dots of other sites",
		Edits: []Edit{{
			File: "vnode/reap.go",
			Old:  "\tseen := gc.history.Known(k)\n",
			New:  "\tseen, own := gc.history.Known(k), s.Object.Context[:0:0]\n\tfor _, e := range s.Object.Context {\n\t\tif replica.ClassOf(e.Actor) == t.Class {\n\t\t\town = append(own, e)\n\t\t} else {\n\t\t\tseen = seen.Join(append(own[:0:0], e))\n\t\t}\n\t}\n",
		}, {
			File: "vnode/reap.go",
			Old:  "k, s.Object.ToForget())",
			New:  "k, own)",
		}},
		Simulated: &Simulated{Sites: true, Seed: 27, Violations: backAtSite},
	},
	{
		Name:    "site-page-vouches-for-nothing",
		Mistake: "rule 6: a page does not say what its source knows, so a site that was away keeps deleted values",
		Edits: []Edit{{
			File: "internal/feature/site/pass/follow.go",
			Old:  "Known: a.Known, ",
			New:  "",
		}},
		Simulated: &Simulated{Sites: true, Seed: 2, Violations: backAtSite},
	},
	{
		Name:    "site-page-has-a-later-vector",
		Mistake: "rule 7: a page is sent with what its source knows by then",
		Edits: []Edit{{
			File: "internal/feature/site/pass/follow.go",
			Old: `	incarnation uint64
`,
			New: `	incarnation uint64
	latest replica.CellVectors
`,
		}, {
			File: "internal/feature/site/pass/follow.go",
			Old:  "f.last, f.lacksLog = ",
			New:  "f.latest, f.last, f.lacksLog = a.Known, ",
		}, {
			File: "internal/feature/site/pass/follow.go",
			Old:  "Known: a.Known, ",
			New:  "Known: a.Known.Join(f.latest), ",
		}},
		Simulated: &Simulated{Sites: true, Violations: lostAtSite},
	},
	{
		Name:    "site-compares-only-for-a-short-log",
		Mistake: "rule 8: comparing passes don't recur",
		Edits: []Edit{{
			File: "internal/feature/site/pass/follow.go",
			Old:  "(f.lacksLog || !f.s.now.Before(f.compareAt))",
			New:  "f.lacksLog",
		}},
		Tested: &Tested{Package: "./internal/feature/site/pass", Test: "TestComparisonsRecur"},
	},
	{
		Name:    "site-keeps-imports-after-a-loss",
		Mistake: "rule 9: a vnode that loses or drops its data still knows the writes of other sites",
		Edits: []Edit{{
			File: "vnode/reset.go",
			Old:  "bool { return true })",
			New:  "bool { return false })",
		}},
		Simulated: &Simulated{Sites: true, Violations: lostAtSite},
	},
	{
		Name:    "site-pass-outlives-its-reader",
		Mistake: "rule 10: a pass goes on at a reader that has lost its data, or at another owner",
		Edits: []Edit{{
			File: "vnode/cell_import.go",
			Old:  "(m replica.Import) error {\n\tc, err := p.openCell(m.Cell, m.Incarnation)",
			New:  "(m replica.Import) error {\n\tc, err := p.openCell(m.Cell, 0)",
		}, {
			File: "vnode/cell_import.go",
			Old:  "(m replica.AdoptGoal) error {\n\tc, err := p.openCell(m.Cell, m.Incarnation)",
			New:  "(m replica.AdoptGoal) error {\n\tc, err := p.openCell(m.Cell, 0)",
		}, {
			File: "internal/feature/site/pass/compare.go",
			Old:  "= c.readerIncarnation, ",
			New:  "= 0, ",
		}},
		Simulated: &Simulated{Sites: true, Seed: 2, Violations: lostAtSite},
	},
	{
		Name:    "site-pass-outlives-its-source",
		Mistake: "rule 11: a pass goes on at a source that has lost its data, or at another owner",
		Edits: []Edit{{
			File: "internal/feature/site/pass/compare.go",
			Old:  "Incarnation: c.sourceIncarnation,",
			New:  "",
		}, {
			File: "internal/feature/site/pass/copy.go",
			Old:  "Incarnation: c.sourceIncarnation,",
			New:  "",
		}},
		Tested: &Tested{Package: "./internal/feature/site/pass", Test: "TestSourceIsEmptiedDuringACopy"},
	},
	{
		Name:    "site-forgets-a-removed-counter",
		Mistake: "the tombstone of a shared counter goes, and a concurrent increment brings back what was removed",
		Edits: []Edit{{
			File: "vnode/internal/view/retain.go",
			Old:  "if t.IsShared &&",
			New:  "if false &&",
		}},
		Simulated: &Simulated{Sites: true, Seed: 2, Violations: []string{"had removed"}},
	},
	{
		Name:    "site-sum-replaces-what-it-lacks",
		Mistake: "of two sums of a counter the later one wins, and with it go the increments that only the other site had folded",
		Edits: []Edit{{
			File: "replica/crdt/shares.go",
			Old:  "if all.of(anyActor).added.upTo != other.of(anyActor).added.upTo {",
			New:  "if all.upTo() != other.upTo() {",
		}},
		Tested: &Tested{Package: "./internal/feature/site/pass", Test: "TestFoldingChangesNoCount"},
	},
	{
		Name:    "site-forgets-a-deletion-before-its-rival",
		Mistake: "with last-write-wins, a tombstone goes while a linked site is away, and that site's older write wins",
		Edits: []Edit{{
			File: "vnode/internal/view/retain.go",
			Old:  "isLinked && t.LastWriteWins && ",
			New:  "isLinked && false && ",
		}},
		Tested: &Tested{Package: "./internal/feature/site/pass", Test: "TestOlderWriteLosesHoweverLate"},
	},
	{
		Name:    "site-keeps-actors-after-a-rollback",
		Mistake: "a site that is put back from a copy of its disks gives out dots again that other sites have",
		Edits: []Edit{{
			File: "vnode/internal/history/actor.go",
			Old:  "!h.view.HasShared()",
			New:  "true",
		}},
		Simulated: &Simulated{Sites: true, Seed: 13, Violations: append([]string{"names two writes"}, lostAtSite...)},
	},
	{
		Name:    "site-mirror-follows-a-source-that-went-back",
		Mistake: "a mirror does not notice that its source was put back, and gives up the writes that only it has",
		Edits: []Edit{{
			File: "internal/feature/site/mirror/history.go",
			Old:  "case h.LacksMarks, ",
			New:  "case ",
		}},
		Simulated: &Simulated{Sites: true, Seed: 207, Violations: lostAtSite},
		Tested:    &Tested{Package: "./tests/integration/sites", Test: "TestMirrorsStopWhenTheirHomeIsDamaged"},
	},
	{
		Name:    "site-promotion-skips-the-last-writes",
		Mistake: "a promotion says that nothing is lost before the writes of the demoted home have arrived",
		Edits: []Edit{{
			File: "internal/feature/site/home/plan.go",
			Old:  "!s.IsCopied",
			New:  "false",
		}},
		Simulated: &Simulated{Sites: true, Seed: 117, Violations: lostAtSite},
	},
	{
		Name:    "site-old-home-stays",
		Mistake: "a home that hears of a later term goes on as the home",
		Edits: []Edit{{
			File: "internal/feature/site/home/role.go",
			Old:  "case isLater && !isUnordered(own):",
			New:  "case isLater && !isHome(own):",
		}},
		Simulated: &Simulated{Sites: true, Seed: 120, Violations: append([]string{"does not have one home"}, lostAtSite...)},
	},
	{
		Name:    "site-call-off-trusts-old-disks",
		Mistake: "a home that is back from old disks promises that nothing is lost, before its mirror has stopped",
		Edits: []Edit{{
			File: "internal/feature/site/question.go",
			Old:  "answer.Lineage != nil {",
			New:  "false {",
		}},
		Tested: &Tested{Package: "./tests/integration/sites", Test: "TestHomeFromOldDisksCallsNoMoveOffWithoutLoss"},
	},
	{
		Name:    "site-count-misses-the-last-writes",
		Mistake: "a standby does not count the writes that its main site has lost before their goal",
		Edits: []Edit{{
			File: "vnode/cell_revert.go",
			Old:  "&& wasListed &&",
			New:  "&& false &&",
		}},
		Tested: &Tested{Package: "./tests/integration/sites", Test: "TestWritesThatTheMainSiteHasLostAreCountedAndKept"},
	},
	{
		Name:    "site-full-source-does-not-count",
		Mistake: "a home with a full disk gives out states without a mark, so its mirror later follows it back in time",
		Edits: []Edit{{
			File: "vnode/strict.go",
			Old:  "if replica.IsMirrorCount(s.Key) {",
			New:  "if false {",
		}, {
			File: "internal/feature/site/mirror/serve_history.go",
			Old:  "\tcase err != nil:\n",
			New:  "\tcase replica.ReasonOf(err) == replica.ReasonDiskFull:\n\t\treturn nil, nil\n\tcase err != nil:\n",
		}},
		Tested: &Tested{Package: "./tests/integration/sites", Test: "TestMirrorStopsAlthoughItsHomeHadAFullDisk"},
	},
	{
		Name:    "site-mend-ignores-a-third-site",
		Mistake: "a standby discards a write that a third site has, which then empties the key everywhere",
		Edits: []Edit{{
			File: "internal/feature/site/pass/mend.go",
			Old:  "c.s.config.HasSentOn:",
			New:  "false:",
		}},
		Tested: &Tested{Package: "./tests/integration/sites", Test: "TestAMendIsRefusedOnceWritesHaveReachedAThirdSite"},
	},
	{
		Name:    "site-origins-are-not-compared",
		Mistake: "rule 13: a copy from before a site's first link sends writes under dots that other sites have",
		Edits: []Edit{{
			File: "internal/feature/site/histories.go",
			Old:  "id != \"\" {",
			New:  "id != \"\" && false {",
		}},
		Tested: &Tested{Package: "./tests/integration/sites", Test: "TestCopyFromBeforeTheFirstLinkIsRefused"},
	},
	{
		Name:    "site-silent-line-has-no-lag",
		Mistake: "a mirror shows no lag while its line is silent",
		Edits: []Edit{{
			File: "internal/feature/site/report.go",
			Old:  "if !c.bucketType.Linearizable || !c.direction.Receives {",
			New:  "if true {",
		}},
		Tested: &Tested{Package: "./tests/integration/sites", Test: "TestBothKindsOfType"},
	},
}
