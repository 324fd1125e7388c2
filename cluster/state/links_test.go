package state

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
)

func linkCommand(edit func(*Link)) Command {
	t := replica.NewBucketType("t", 1)
	t.Sharing, t.Feed = replica.Sharing{ID: 1, Seed: 2}, replica.Feed{ID: 3, Retention: time.Hour}
	l := Link{
		Site: "hub", ClusterID: "other", Partitions: 8, OwnName: "shop", Addresses: []string{"hub:7600", "[::1]:7600"},
		Login: LinkLogin{User: "u", Password: "hidden"}, Types: map[string]LinkedType{"t": {Direction: Direction{Sends: true}}},
	}
	edit(&l)
	return Command{SetLink: &SetLink{Link: l, Share: []replica.BucketType{t}}}
}

func asItIs(*Link) {}

// linkedState returns a cluster that shares the type "t" with the site "hub".
func linkedState(t *testing.T) *State {
	s := firstState(t)
	for id, m := range s.Members {
		m.Capabilities = capabilitiesOf(7)
		s.Members[id] = m
	}
	return mustApply(t, s, linkCommand(asItIs))
}

func TestLinksThatAreRefused(t *testing.T) {
	_, err := firstState(t).Apply(linkCommand(asItIs))
	mustSay(t, err, "first upgrade")
	s := linkedState(t)
	for text, edit := range map[string]func(*Link){
		"64 times":        func(l *Link) { l.Partitions = 128 * s.Ring.Partitions() },
		"use this name":   func(l *Link) { l.Site = "core" },
		"have a link":     func(l *Link) { l.Site, l.Addresses = "core", nil },
		"another cluster": func(l *Link) { l.ClusterID, l.Addresses = "third", nil },
		"is not shared":   func(l *Link) { l.Types["default"] = LinkedType{} },
	} {
		_, err := s.Apply(linkCommand(edit))
		mustSay(t, err, text)
	}
}

func TestLinkKeepsItsProgressUntilItEnds(t *testing.T) {
	s := linkedState(t)
	before, progress := encoded(t, s), LinkProgress{Outgoing: FlowProgress{CaughtUp: time.Unix(1e9, 0).UTC()}}
	note := Command{NoteProgress: &[]NoteProgress{{ClusterID: "other", Type: "t", Progress: progress}}}
	saved, err := Decode(encoded(t, mustApply(t, s, note)))
	if err != nil || saved.Links["hub"].Types["t"].Progress != progress {
		t.Errorf("the saved state is %v, %v", saved, err)
	}
	if left := mustApply(t, s, Command{Unlink: &Unlink{Site: "hub", Types: []string{"t"}}}, note).Links; len(left) > 0 {
		t.Errorf("after the last type, the links are %v", left)
	}
	if !bytes.Equal(encoded(t, s), before) {
		t.Error("a command has changed the state before it")
	}
}

func TestPrintedLinkShowsNoPassword(t *testing.T) {
	if text := fmt.Sprintf("%+v", linkedState(t).Links); strings.Contains(text, "hidden") {
		t.Errorf("the password is in %s", text)
	}
}

func TestDeletedSharedTypeCannotBeLinkedAgain(t *testing.T) {
	unlink, deletion := Command{Unlink: &Unlink{Site: "hub"}}, Command{DeleteBucketType: &DeleteBucketType{Name: "t"}}
	s := linkedState(t)
	_, err := s.Apply(deletion)
	mustSay(t, err, "first unlink hub")
	s = mustApply(t, s, unlink, deletion)
	_, err = s.Apply(linkCommand(asItIs))
	mustSay(t, err, "has deleted its copy")

	// An unrelated type may take the name. Neither its deletion nor a restart makes the cluster forget the first one.
	unrelated := linkCommand(asItIs)
	unrelated.SetLink.Share[0].Sharing.ID++
	if s, err = Decode(encoded(t, mustApply(t, s, unrelated, unlink, deletion))); err != nil {
		t.Fatal(err)
	}
	for _, link := range []Command{linkCommand(asItIs), unrelated} {
		_, err = s.Apply(link)
		mustSay(t, err, "has deleted its copy")
	}
}
