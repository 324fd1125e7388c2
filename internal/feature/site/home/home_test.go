package home_test

import (
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/feature/site/home"
	"github.com/ringd/ringd/replica"
)

// sites share a strict type, whose first home is east. A site's cluster id is its name.
type sites struct {
	t   *testing.T
	at  map[string]replica.Sharing
	now time.Time
}

func newSites(t *testing.T) *sites {
	mirror := replica.Sharing{ID: 1, HomeElsewhere: true}
	return &sites{t, map[string]replica.Sharing{"east": {ID: 1}, "west": mirror, "north": mirror}, time.UnixMilli(1000)}
}

func (s *sites) tick() time.Time {
	s.now = s.now.Add(time.Second)
	return s.now
}

func (s *sites) site(name string) home.Site {
	return home.Site{Name: name, ClusterID: name, Sharing: s.at[name], KeepsTerms: true, IsSource: name == "east", IsCopied: true}
}

func (s *sites) typeAt(name string) replica.BucketType {
	return replica.BucketType{Name: "t", Linearizable: true, Sharing: s.at[name]}
}

func (s *sites) demote(name string) { s.at[name] = home.Demote(s.at[name], s.tick()) }
func (s *sites) force(name string) {
	s.at[name] = home.Promote(s.at[name], nil, s.tick(), uint64(name[0]))
}

func (s *sites) hear(name string, other home.Site) {
	s.at[name] = home.Hear(name, s.typeAt(name), other)
}

// expect plans a promotion with the answers of some sites, and sends its request.
func (s *sites) expect(name string, want home.Verdict, answering ...string) {
	s.t.Helper()
	for range 2 {
		var others []home.Site
		for _, other := range answering {
			others = append(others, s.site(other))
		}
		plan := home.Decide(name, s.at[name], others)
		if plan.Verdict != want {
			s.t.Fatalf("at %s: got %+v, want the verdict %d", name, plan, want)
		}
		if plan.Ask == (home.Request{}) {
			return
		}
		s.at[plan.With.Name] = home.Answer(s.at[plan.With.Name], name, plan.Ask)
	}
	s.t.Fatalf("%s keeps asking", name)
}

func (s *sites) expectHomes(want ...string) {
	s.t.Helper()
	var got []string
	for _, name := range []string{"east", "west", "north"} {
		if !s.at[name].HomeElsewhere {
			got = append(got, name)
		}
	}
	if strings.Join(got, " ") != strings.Join(want, " ") {
		s.t.Fatalf("the homes are %v, want %v", got, want)
	}
}

// The successor has not used its grant, as if the answer had been lost.
func TestGrantIsForOneSite(t *testing.T) {
	s := newSites(t)
	s.demote("east")
	s.expect("west", home.Handover, "east")
	s.at["east"] = home.Answer(s.at["east"], "north", home.Request{Grant: s.at["east"].DemotedAt})
	s.expect("north", home.Forced, "east")
	s.expect("east", home.Forced, "north")
	s.expect("west", home.Handover, "east")

	s.expect("east", home.CallOff, "west")
	s.expect("west", home.Declined, "east")
	s.force("east")
	s.demote("east")
	s.expect("west", home.Handover, "east")
}

func TestLaterTermVoidsTheOffer(t *testing.T) {
	s := newSites(t)
	s.demote("east")
	s.force("north")
	s.expect("west", home.StillHome, "east", "north")
	s.demote("north")
	s.expect("west", home.Forced, "east", "north")
	s.expect("east", home.Forced, "west", "north")
	s.hear("east", s.site("north"))
	s.expect("west", home.Forced, "east")
}

func TestOneOfTwoForcedHomesStays(t *testing.T) {
	for name, skew := range map[string]time.Duration{"later": 0, "equal numbers": -time.Second} {
		t.Run(name, func(t *testing.T) {
			s := newSites(t)
			s.force("north")
			s.now = s.now.Add(skew)
			s.force("west")
			s.hear("west", s.site("north"))
			s.hear("north", s.site("west"))
			s.hear("east", s.site("north"))
			s.expectHomes("west")
		})
	}
}

func TestTermsGrowDespiteAWrongClock(t *testing.T) {
	s := newSites(t)
	s.force("north")
	s.hear("west", s.site("north"))
	s.now = time.Time{}
	s.force("west")
	s.hear("north", s.site("west"))
	s.expectHomes("east", "west")
}

func TestNoLineReplacesWritesUnannounced(t *testing.T) {
	s := newSites(t)
	check := func(name, source, want string) {
		t.Helper()
		err := home.CheckLine(s.typeAt(name), s.site(source), state.Direction{Receives: true})
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s copies from %s: got %v, want %q", name, source, err, want)
		}
	}
	s.force("west")
	s.hear("north", s.site("west"))
	check("north", "east", "lacks the writes of a later home")
	s.hear("east", s.site("north"))
	check("east", "north", "may have writes")
	s.force("north")
	s.hear("east", s.site("north"))
	check("east", "north", "may have writes")
	s.demote("east")
	check("east", "north", "")
}

// A home that was promoted by a release without terms is later than the terms that other sites remember.
func TestUpgradedHomeStays(t *testing.T) {
	s := newSites(t)
	s.force("east")
	s.hear("north", s.site("east"))
	s.demote("east")
	old := replica.Sharing{ID: 1}
	old.HomeMovedIn.Generation = 1
	s.at["west"] = old
	s.hear("west", s.site("north"))
	s.hear("east", s.site("west"))
	s.expect("north", home.Forced, "east")
	s.hear("west", s.site("east"))
	s.hear("east", s.site("west"))
	s.expectHomes("west")
	s.demote("west")
	s.expect("west", home.CallOff, "east", "north")
}
