package workload

import (
	"slices"
	"testing"

	"github.com/ringd/ringd/jepsen/internal/history"
)

// told adds that one of feedReaders has seen the values.
func (s *story) told(reader int, values ...string) *history.Op {
	r := feedReaders[reader]
	return s.add(history.Op{Kind: kindSee, Member: r.name, Level: r.audience, Values: values})
}

// allSee adds that both audiences have seen the values.
func (s *story) allSee(values ...string) {
	s.told(0, values...)
	s.told(1, values...)
}

func (s *story) publish(value string) *history.Op {
	return s.add(history.Op{Kind: kindPublish, Write: true, Value: value})
}

func (s *story) erase(values ...string) *history.Op {
	return s.add(history.Op{Kind: kindDelete, Write: true, Replaces: values})
}

func (s *story) endsWith(values ...string) { s.read(values...).Final = true }

func TestFeed(t *testing.T) {
	check(t, judgeFeed, []chapter{
		{"an event is seen twice", func(s *story) { s.publish("a"); s.allSee("a"); s.told(0, "a"); s.told(2, "a") }, nil},
		{"an event without an answer is not there", func(s *story) { s.publish("a").Outcome = history.Unknown; s.endsWith() }, nil},
		{"changes come as one", func(s *story) { s.put("a"); s.put("b", "a"); s.erase("b"); s.allSee(); s.endsWith() }, nil},
		{"a write without an answer arrives after a later one", func(s *story) {
			s.put("a").Outcome = history.Unknown
			s.put("b")
			s.allSee("b")
			s.erase("b")
			s.allSee("a")
			s.endsWith("a")
		}, nil},
		{"a write that was tried twice comes back", func(s *story) {
			s.put("a").Repeats = 1
			s.put("b", "a")
			s.allSee("b")
			s.allSee("a", "b")
			s.endsWith("a", "b")
		}, nil},
		{"another reader of the group takes over", func(s *story) {
			s.put("a")
			s.allSee("a")
			s.put("b", "a")
			s.told(0, "b")
			s.told(2, "b")
			s.endsWith("b")
		}, nil},
		{"the group misses an event", func(s *story) { s.publish("a"); s.told(0, "a") }, []string{isEventSeen}},
		{"the single reader misses an event", func(s *story) { s.publish("a"); s.told(1, "a"); s.told(2, "a") }, []string{isEventSeen}},
		{"an event without an answer is there and is missed", func(s *story) { s.publish("a").Outcome = history.Unknown; s.told(0, "a"); s.endsWith("a") }, []string{isFinalStateSeen}},
		{"the last value is missed", func(s *story) { s.put("a"); s.allSee("a"); s.put("b", "a"); s.told(1, "b"); s.endsWith("b") }, []string{isFinalStateSeen}},
		{"a deletion is missed", func(s *story) { s.put("a"); s.allSee("a"); s.erase("a"); s.told(0); s.endsWith() }, []string{isFinalStateSeen}},
		{"a deleted key is never seen", func(s *story) { s.put("a"); s.erase("a"); s.told(0); s.endsWith() }, []string{isFinalStateSeen}},
		{"an older value follows a newer one", func(s *story) {
			s.put("a")
			s.put("b", "a")
			s.put("c", "b")
			s.allSee("c")
			s.erase("c")
			s.told(0, "a")
			s.allSee()
			s.endsWith()
		}, []string{isFeedForward}},
		{"a deleted value comes back", func(s *story) { s.put("a"); s.allSee("a"); s.erase("a"); s.allSee(); s.told(1, "a") }, []string{isFeedForward}},
		{"an older deletion follows a value", func(s *story) {
			s.put("a")
			s.erase("a")
			s.put("b")
			s.allSee("b")
			s.told(0)
			s.erase("b")
		}, []string{isFeedForward}},
		{"a version falls", func(s *story) { s.put("a"); s.told(0, "a").Version = 7; s.told(0, "a").Version = 6 }, []string{isFeedForward}},
		{"a refused write is seen", func(s *story) { s.put("a").Outcome = history.Failed; s.told(0, "a") }, []string{isFeedTrue}},
		{"a reader gives up", func(s *story) { s.add(history.Op{Kind: kindQuit, Outcome: history.Failed}) }, []string{isFeedResumed}},
	})
}

func TestSummaryOfFeed(t *testing.T) {
	var s story
	s.put("a")
	s.erase("a")
	s.allSee()
	s.endsWith()
	s.add(history.Op{Kind: kindKill, Level: alone})
	s.publish("e").Key = "e"
	for range 3 {
		s.told(0, "e").Key = "e"
	}
	late := s.told(2, "e")
	late.Key, late.Final = "e", true
	want := []string{
		"1 events were acknowledged; 1 further keys were changed, of which 1 are deleted in the end",
		"the single reader: 1 kills; saw 1 events (0 only after the faults), 1 of them twice or more (2 extra deliveries); saw 1 final states last",
		"the group: 0 kills; saw 1 events (1 only after the faults), 0 of them twice or more (0 extra deliveries); saw 1 final states last",
	}
	if got := summarizeFeed(s.ops); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
