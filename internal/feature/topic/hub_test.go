package topic

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"github.com/ringd/ringd/internal/base/memory"
	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/replica"
)

func TestTheIndexAgreesWithRegularExpressions(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		x, all := newInterestIndex(memory.Unpooled(testBytes)[memory.TopicPatterns]), make(map[*interest]*regexp.Regexp)
		for _, text := range rapid.SliceOfN(rapid.StringMatching(`(a|b|\*|\\\*){1,5}`), 1, 20).Draw(t, "patterns") {
			p, err := ParsePattern(text)
			if err != nil {
				t.Fatal(err)
			}
			in := &interest{pattern: p}
			all[in] = regexp.MustCompile("^" + strings.NewReplacer(`\*`, `\*`, "*", ".*").Replace(text) + "$")
			if x.add(in); rapid.Bool().Draw(t, "is removed") {
				x.remove(in)
				all[in] = nil
			}
		}
		for _, topic := range rapid.SliceOfN(rapid.StringMatching(`[ab*]{1,5}`), 10, 10).Draw(t, "topics") {
			for in, re := range all {
				if got := slices.Contains(x.appendMatches(nil, &Batch{Topic: []byte(topic)}), in); got != (re != nil && re.MatchString(topic)) {
					t.Fatalf("%q matches %q: %v", in.pattern.text, topic, got)
				}
			}
		}
	})
}

func TestWrongPatterns(t *testing.T) {
	for _, text := range []string{"", "a?", "[ab]", `a\`, strings.Repeat("*a", starsMax+1), strings.Repeat("a", patternBytesMax+1)} {
		_, err := ParsePattern(text)
		equal(t, text, replica.KindOf(err), replica.KindInvalid)
	}
}

func TestAMessageCrossesOnceAndOnlyTowardSubscribers(t *testing.T) {
	withThree(t, func(t *testing.T, a, b, c *node) {
		other := c.subscribe("u", "")
		all := []*Subscription{a.subscribe("t", ""), b.subscribe("t", ""), b.subscribe("t", ""), b.subscribe("*", ""), b.subscribe("t", "q")}
		equal(t, "receivers", a.publish("t", "1", "2"), len(all))
		for _, s := range all {
			equal(t, "received", drain(s), "1 2")
			s.Close()
		}
		equal(t, "another topic", drain(other), "")
		equal(t, "receivers after they have left", a.publish("t", "3"), 0)
		equal(t, "messages on links", a.w.crossed.Load(), 2)
	})
}

func TestLinksExistOnlyForSubscribers(t *testing.T) {
	withThree(t, func(t *testing.T, a, b, _ *node) {
		for range 2 {
			a.publish("t", "unheard")
			synctest.Wait()
			equal(t, "links", a.w.links.Load(), 0)
			b.subscribe("t", "").Close()
			s := b.subscribe("t", "")
			time.Sleep(2 * lingerFor)
			a.publish("t", "1")
			equal(t, "received", drain(s), "1")
			equal(t, "links", a.w.links.Load(), 2)
			s.Close()
			time.Sleep(2 * lingerFor)
		}
	})
}

func TestACutIsAGapWithTwoEnds(t *testing.T) {
	withThree(t, func(t *testing.T, a, b, c *node) {
		for i := range 2 * changesMax {
			b.subscribe(fmt.Sprint(i), "")
		}
		early := b.subscribe("t", "")
		a.cut()
		equal(t, "at the cut", drain(early), "(")
		began := time.Now()
		late := b.subscribe("t", "")
		equal(t, "the wait for a missing member", time.Since(began), 0)
		a.publish("t", "lost")
		c.publish("t", "1")
		a.heal()
		a.publish("t", "2")
		equal(t, "subscribed before", drain(early), "1 ) 2")
		equal(t, "subscribed meanwhile", drain(late), "( 1 ) 2")
		equal(t, "interests", a.Stats().Interests, 2*changesMax+1)
	})
}

func TestASilentMemberDelaysOneSubscription(t *testing.T) {
	withThree(t, func(t *testing.T, a, b, _ *node) {
		old := b.subscribe("t", "")
		thaw, began := a.freeze(), time.Now()
		a.publish("t", "1")
		first, second := b.subscribe("t", ""), b.subscribe("u", "")
		equal(t, "the wait", time.Since(began), confirmWithin)
		equal(t, "meanwhile", drain(old)+drain(first)+drain(second), "(((")
		thaw()
		equal(t, "the old subscription", drain(old), "1 )")
		equal(t, "those that are younger than the message", drain(first)+drain(second), "))")
	})
}

func TestALateConfirmationDoesNotEndTheGapOfALaterSubscription(t *testing.T) {
	withThree(t, func(t *testing.T, a, b, _ *node) {
		passFirst := a.hold(is[peerpb.Interests])
		first, second := b.subscribe("t", ""), b.subscribe("u", "")
		equal(t, "while the member is silent", drain(first)+drain(second), "((")
		passSecond := a.hold(is[peerpb.Interests])
		passFirst()
		synctest.Wait()
		a.publish("t", "1")
		a.publish("u", "lost")
		equal(t, "the confirmed subscription", drain(first), "1")
		equal(t, "the one that the member does not know", drain(second), "")
		passSecond()
		synctest.Wait()
		a.publish("u", "2")
		equal(t, "after its confirmation", drain(second), ") 2")
	})
}

func TestAConfirmationSurvivesTheGapOfASlowLink(t *testing.T) {
	withThree(t, func(t *testing.T, a, b, _ *node) {
		b.subscribe("t", "")
		thaw := a.hold(is[peerpb.Deliveries])
		a.publish("t", "under way")
		synctest.Wait()
		s := b.subscribe("u", "")
		for n := range 4 {
			a.publish("t", large(n))
		}
		equal(t, "while the confirmation waits", drain(s), "(")
		thaw()
		synctest.Wait()
		a.publish("u", "1")
		equal(t, "afterwards", drain(s), ") 1")
	})
}

func TestMembersComeAndGo(t *testing.T) {
	withThree(t, func(t *testing.T, a, _, c *node) {
		a.w.setMembers(2)
		s := a.subscribe("t", "")
		c.publish("t", "lost")
		a.w.setMembers(3)
		equal(t, "after a join", drain(s), ")")
		a.w.setMembers(2)
		c.publish("t", "1")
		equal(t, "from a member that has not stopped yet", drain(s), "1")
		c.cut()
		equal(t, "when it has stopped", drain(s), ")")
	})
}

func TestAnOvertakenMessageBecomesAGap(t *testing.T) {
	withThree(t, func(t *testing.T, a, b, c *node) {
		s, other := b.subscribe("t", ""), b.subscribe("u", "")
		thaw := a.freeze()
		for epoch, at := range []*node{a, c} {
			_, err := at.Publish(Batch{Topic: []byte("t"), Messages: [][]byte{fmt.Append(nil, epoch)}, Publisher: 7, Epoch: uint64(epoch)}, nil)
			equal(t, "error", err, nil)
		}
		equal(t, "the later message", drain(s), "1")
		thaw()
		equal(t, "the earlier message", drain(s), ")")
		equal(t, "another topic", drain(other), "")
	})
}

func TestAQueueSharesMessages(t *testing.T) {
	withThree(t, func(t *testing.T, a, b, c *node) {
		queue := []*Subscription{a.subscribe("t", "q"), b.subscribe("t", "q"), b.subscribe("t", "q"), b.subscribe("*", "q"), c.subscribe("t", "q")}
		alone := b.subscribe("t", "other")
		var sent, got []string
		for i := range 2000 {
			sent = append(sent, fmt.Sprintf("%04d", i))
		}
		equal(t, "receivers", a.publish("t", sent...), 2)
		for _, s := range queue {
			share := strings.Fields(drain(s))
			if got = append(got, share...); len(share) < 270 || !slices.IsSorted(share) { // seven standard deviations
				t.Errorf("a share has %d messages: %v", len(share), share)
			}
		}
		slices.Sort(got)
		equal(t, "each message has come once", slices.Equal(got, sent), true)
		queue[1].Close()
		equal(t, "after one has left", drain(queue[0])+drain(queue[2])+drain(queue[4]), ")))")
		c.Close()
		equal(t, "after a member has gone", drain(queue[0])+drain(queue[2]), "))")
		equal(t, "another queue", drain(alone), strings.Join(sent, " "))
	})
}

// large returns a message of which three fit into a mailbox.
func large(n int) string { return fmt.Sprint(n, strings.Repeat(" ", MessageBytesMax-10)) }

func TestSlowSubscribersShareOneBound(t *testing.T) {
	withThree(t, func(t *testing.T, a, b, _ *node) {
		quick := b.subscribe("*", "")
		var slow []*Subscription
		for i := range 8 {
			slow = append(slow, b.subscribe(fmt.Sprint(i), ""))
			for n := range 6 {
				a.publish(fmt.Sprint(i), large(n))
				equal(t, "the quick subscriber", drain(quick), fmt.Sprint(n))
				equal(t, "within the bound", b.Stats().WaitingBytes <= testBytes/2, true)
			}
		}
		for _, s := range slow {
			if got := drain(s); !slices.Contains([]string{") 3 4 5", ")"}, got) {
				t.Errorf("a slow subscriber got %s", got)
			}
		}
		equal(t, "waiting bytes", a.Stats().WaitingBytes+b.Stats().WaitingBytes, 0)
		equal(t, "messages", b.Stats().Delivered+b.Stats().Dropped, 2*a.Stats().Published)
	})
}

func TestTopicsGoOnWhileOtherClientsHoldThePool(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		limits := memory.NewLimits(memory.Divide(memory.Min))
		limits[memory.HTTPBodies].Add(memory.Min)
		n := &node{w: &world{t: t}, Hub: NewHub(Config{Memory: limits, Starts: func() (uint64, uint64) { return 0, 1 }})}
		defer n.Close()
		quick, slow := n.subscribe("t", ""), n.subscribe("s", "")
		n.publish("s", large(0))
		n.publish("s", large(1))
		equal(t, "the slow subscriber", drain(slow), ")")
		n.publish("t", large(2))
		equal(t, "the quick subscriber", drain(quick), "2")

		limits[memory.TopicPatterns].Add(limits[memory.TopicPatterns].Capacity())
		pattern, _ := ParsePattern("new")
		_, err := n.Subscribe(t.Context(), pattern, "", "")
		equal(t, "a further pattern", replica.KindOf(err), replica.KindOverloaded)
	})
}

func TestSubscribersShareTheMemoryOfAMessage(t *testing.T) {
	withThree(t, func(t *testing.T, a, _, _ *node) {
		for range 100 {
			a.subscribe("t", "")
		}
		a.publish("t", large(1))
		equal(t, "dropped", a.Stats().Dropped, 0)
		equal(t, "MiB", a.Stats().WaitingBytes>>20, 1)
	})
}

func TestASlowLinkIsAGap(t *testing.T) {
	withThree(t, func(t *testing.T, a, b, _ *node) {
		s := b.subscribe("t", "")
		thaw := a.freeze()
		for n := range 5 {
			a.publish("t", large(n))
			synctest.Wait()
		}
		thaw()
		equal(t, "received", drain(s), "0 ) 4")
	})
}

func TestLimitsOfSubscriptions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 2, 128<<10)
		fill := func(at *node, user string, text func(int) string) (n int) {
			for ; ; n++ {
				pattern, _ := ParsePattern(text(n))
				if _, err := at.Subscribe(t.Context(), pattern, "", user); err != nil {
					equal(t, "the refusal", replica.KindOf(err), replica.KindOverloaded)
					return n
				}
			}
		}
		same := func(int) string { return "t" }
		equal(t, "the first user", fill(w.hubs[0], "ann", same), 8)
		equal(t, "the second user", fill(w.hubs[0], "bob", same), 4)
		equal(t, "without a user", fill(w.hubs[0], "", same), 4)
		equal(t, "long patterns of a user", fill(w.hubs[1], "ann", func(n int) string { return fmt.Sprintf("%-2000d", n) }), 4)
		equal(t, "further ones", fill(w.hubs[1], "", func(n int) string { return fmt.Sprintf("%2000d", n) }), 3)
	})
}

func TestAQueueCostsOtherSubscribersNoMessages(t *testing.T) {
	withThree(t, func(t *testing.T, a, _, _ *node) {
		for range 100 {
			a.subscribe("t", "")
		}
		a.subscribe("t", "q")
		a.publish("t", slices.Repeat([]string{"m"}, MessagesMax)...)
		equal(t, "dropped", a.Stats().Dropped, 0)
	})
}

func TestAnImpatientSubscriberGetsPastASilentMember(t *testing.T) {
	withThree(t, func(t *testing.T, a, b, _ *node) {
		a.freeze()
		pattern, _ := ParsePattern("t")
		for _, want := range []error{context.DeadlineExceeded, nil} {
			ctx, cancel := context.WithTimeout(t.Context(), confirmWithin*2/3)
			_, err := b.Subscribe(ctx, pattern, "", "")
			cancel()
			equal(t, "the error", err, want)
		}
	})
}
