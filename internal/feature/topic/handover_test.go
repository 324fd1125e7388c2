package topic

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
)

func (n *node) others() (ids []ring.MemberID) {
	for _, other := range n.w.hubs {
		if other.id != n.id {
			ids = append(ids, other.id)
		}
	}
	return ids
}

func (n *node) announceStart() { n.AnnounceStart(n.w.t.Context(), n.id, n.others()) }

// stop stops the member cleanly. Meanwhile runs after its own subscribers have been sent away.
func (n *node) stop(meanwhile func()) {
	n.AnnounceStop(n.w.t.Context(), n.id, n.others())
	n.Close()
	meanwhile()
	n.Finish()
	n.cut()
}

// next returns the next process of a member, which the others can't reach until it heals. They know that it was counted.
func (n *node) next() *node {
	next := n.w.newNode(n.id, n.start+1)
	next.cut()
	n.w.mu.Lock()
	n.w.hubs[n.id[0]] = next
	n.w.mu.Unlock()
	n.w.setMembers(len(n.w.hubs))
	synctest.Wait()
	return next
}

func (n *node) refusal() replica.Kind {
	_, err := n.Publish(Batch{Topic: []byte("t"), Messages: [][]byte{nil}}, nil)
	return replica.KindOf(err)
}

func TestACleanRestartIsNoGap(t *testing.T) {
	withThree(t, func(t *testing.T, a, b, c *node) {
		early, began := b.subscribe("t", ""), time.Now()
		a.publish("t", "1")
		a.stop(func() {
			time.AfterFunc(handOverWithin/2, a.freeze())
			a.publish("t", "2", "3")
		})
		equal(t, "the time of the stop", time.Since(began), handOverWithin/2)
		equal(t, "a message after the stop", a.refusal(), replica.KindUnavailable)
		time.Sleep(2 * lingerFor)
		late := c.subscribe("t", "")
		c.publish("t", "4")
		equal(t, "while it is down", drain(early)+", "+drain(late), "1 2 3 4, 4")

		a = a.next()
		a.reconnect()
		began = time.Now()
		a.announceStart()
		equal(t, "receivers", a.publish("t", "5"), 2)
		equal(t, "the time of the start", time.Since(began), 0)
		time.Sleep(2 * exemptFor)
		equal(t, "after its start", drain(early)+", "+drain(late), "5, 5")
		a.cut()
		equal(t, "after a crash", drain(early)+drain(late), "((")
	})
}

func TestASubscriberMovesAwayFromAStoppingMember(t *testing.T) {
	withThree(t, func(t *testing.T, a, b, _ *node) {
		var moved *Subscription
		a.stop(func() {
			a.refuseLinks()
			moved = b.subscribe("t", "")
			a.publish("t", "1")
		})
		equal(t, "received", drain(moved), "1")
	})
}

func TestAJoinAndALeaveAreNoGap(t *testing.T) {
	withThree(t, func(t *testing.T, a, _, c *node) {
		a.w.setMembers(2)
		s := a.subscribe("t", "")
		time.AfterFunc(handOverWithin/2, func() { a.w.setMembers(3) })
		c.announceStart()
		c.publish("t", "1")
		a.w.setMembers(2)
		c.stop(func() { c.publish("t", "2") })
		time.Sleep(2 * exemptFor)
		equal(t, "received", drain(s), "1 2")
	})
}

func TestAnExcuseHidesNoLoss(t *testing.T) {
	for name, c := range map[string]struct {
		story func(a *node)
		want  string
	}{
		"the link comes after a message": {func(a *node) { a.publish("t", "lost"); a.heal(); a.publish("t", "1") }, ") 1"},
		"no link comes":                  {func(*node) { time.Sleep(exemptFor) }, "("},
		"a process in between":           {func(a *node) { a.publish("t", "lost"); a.next().heal() }, ")"},
		"the member is removed":          {func(a *node) { a.publish("t", "lost"); a.w.setMembers(2) }, ")"},
		"it stops before it confirms": {func(a *node) {
			a.publish("t", "lost")
			a.hold(is[peerpb.Interests])
			a.heal()
			a.Finish()
		}, ")"},
	} {
		t.Run(name, func(t *testing.T) {
			withThree(t, func(t *testing.T, b, _, a *node) {
				s := b.subscribe("t", "")
				a.stop(func() {})
				c.story(a.next())
				equal(t, "received", drain(s), c.want)
			})
		})
	}
}

func TestAnExcuseLastsUntilEverySubscriptionIsConfirmed(t *testing.T) {
	withThree(t, func(t *testing.T, a, b, _ *node) {
		b.subscribe("t", "")
		a.stop(func() {})
		a = a.next()
		passFirst := a.hold(is[peerpb.Interests])
		a.heal()
		s := b.subscribe("u", "")
		passSecond := a.hold(is[peerpb.Interests])
		passFirst()
		synctest.Wait()
		a.publish("u", "lost")
		passSecond()
		equal(t, "received", drain(s), ")")
	})
}

func TestAnUncountedProcessTakesNoMessages(t *testing.T) {
	withThree(t, func(t *testing.T, a, _, _ *node) {
		a.isUncounted.Store(true)
		equal(t, "the refusal", a.refusal(), replica.KindUnavailable)
	})
}

// An isolated gateway may be removed, which ends the gap about it. So it must not publish.
func TestIsolatedMemberPublishesNothing(t *testing.T) {
	withThree(t, func(t *testing.T, a, _, _ *node) {
		a.config.IsIsolated = func() bool { return true }
		_, err := a.Publish(Batch{Topic: []byte("t"), Messages: [][]byte{[]byte("m")}}, nil)
		equal(t, "the error", err, error(errIsolated))
	})
}
