package sites_test

import (
	"errors"
	"flag"
	"slices"
	"testing"

	"github.com/ringd/ringd/internal/testing/model/explore"
)

var large = flag.Bool("large", false, "also explore the scenarios that take minutes")

// rule is something that the protocol must not do without. The numbers are those of internal/feature/site/DESIGN.md.
type rule string

const (
	onlyGoalsAdvance          rule = "1 only the goal of a whole pass advances imported"
	goalComesFirst            rule = "2 a comparing pass takes its goal before its first page"
	goalsStayInCell           rule = "3 a goal counts for its cell alone"
	goalsRelay                rule = "4 a goal has the source's imports"
	forgetOnlyCovered         rule = "5 a tombstone stays until known covers it"
	pagesVouch                rule = "6 a page removes what its source knows and lacks"
	pageAndVectorAtOnce       rule = "7 a page has the known of the moment in which it was read"
	comparisonsRecur          rule = "8 cells are compared again and again"
	lossEmptiesImported       rule = "9 imported goes with lost data"
	readerIncarnationEndsPass rule = "10 a pass is for one incarnation of the reader"
	sourceIncarnationEndsPass rule = "11 a comparing pass is for one incarnation of the source"

	goalAtLogsEnd            rule = "only the page that ends the log has a goal"
	goalsWaitForEarlierPages rule = "a goal waits for all earlier pages"
	echoesEndWithIncarnation rule = "an echo is left out only for the incarnation that sent it"
	importsStayOutOfSeen     rule = "imports stay out of seen, which all types share"
	countersKeepTombstones   rule = "counters keep their tombstones"
	digestsHaveTombstones    rule = "digests have the dots of tombstones"
)

func TestSitesLoseNothingAndBecomeEqual(t *testing.T) {
	all := scenarios
	if *large {
		all = slices.Concat(all, largeScenarios)
	}
	for _, sc := range all {
		t.Run(sc.name, func(t *testing.T) { expect(t, sc.explore(""), nil) })
	}
}

func TestEachRuleIsNeeded(t *testing.T) {
	for _, c := range []struct {
		without rule
		in      scenario
		want    error
	}{
		{onlyGoalsAdvance, pages, errLost},
		{goalComesFirst, pages, errLost},
		{goalsStayInCell, finer, errLost},
		{goalsRelay, hub, explore.ErrStuck},
		{forgetOnlyCovered, strays, errRevived},
		{pagesVouch, strays, explore.ErrStuck},
		{pageAndVectorAtOnce, strays, errLost},
		{comparisonsRecur, mesh, explore.ErrStuck},
		{lossEmptiesImported, loss, errLost},
		{readerIncarnationEndsPass, loss, errLost},
		{sourceIncarnationEndsPass, loss, errLost},
		{goalAtLogsEnd, pages, errLost},
		{goalsWaitForEarlierPages, pages, errLost},
		{echoesEndWithIncarnation, loss, errLost},
		{importsStayOutOfSeen, types, errLost},
		{countersKeepTombstones, counters, explore.ErrStuck},
		{digestsHaveTombstones, counters, explore.ErrStuck},
	} {
		t.Run(string(c.without), func(t *testing.T) { expect(t, c.in.explore(c.without), c.want) })
	}
}

func expect(t *testing.T, got explore.Result, want error) {
	t.Helper()
	if t.Logf("%d states, violation: %v", got.States, got.Violation); !errors.Is(got.Violation, want) {
		t.Errorf("want the violation: %v", want)
	}
}
