package store

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// skewMax is how far a member's clock may be from the others before it raises an alarm.
const skewMax = 10 * time.Second

var (
	// inDoubt has the spans of members whose own clocks are behind, right and ahead. Each span includes the true time.
	inDoubt = []offsets{{-skewMax, 0}, {0, 0}, {0, skewMax}}
	// mistaken has those of members that are sure of different times.
	mistaken = []offsets{{0, 0}, {skewMax, skewMax}}
)

// withClocks runs a test for each way to give the clocks to the first owner, the second owner and the gateway.
func withClocks(t *testing.T, clocks []offsets, test func(c *cluster)) {
	for _, first := range clocks {
		for _, second := range clocks {
			for _, sender := range clocks {
				inCluster(t, func(c *cluster) {
					c.clocks[0], c.clocks[1], c.clocks[gateway] = first, second, sender
					if test(c); c.Failed() {
						c.Logf("the clocks were %v", c.clocks)
					}
				})
			}
		}
	}
}

// The second owner carries a command out, and later removes the stored results that are old by its clock. Just then, the first attempt
// reaches the first owner, which judges the age of the batch by another clock.
func TestALateAttemptHasNoEffectWhileClocksDiffer(t *testing.T) {
	for _, clocks := range [][]offsets{inDoubt, mistaken} {
		for late := 2 * time.Second; late < 45*time.Second; late += 4 * time.Second {
			withClocks(t, clocks, func(c *cluster) {
				var hasArrived atomic.Bool
				freeze := freezeOnce(gateway, beforeForward, late)
				c.setFault(func(member int, at point) error {
					if member == 0 && at == beforeWrite && !hasArrived.Load() {
						return errDown
					}
					return freeze(member, at)
				})
				began := time.Now()
				c.equal("the increment", c.do(gateway, "incr {t}k"), "1")
				time.Sleep(late - time.Second - time.Since(began))
				c.expect("set {t}other v", "OK")
				hasArrived.Store(true)
				time.Sleep(time.Minute)
				c.equal(fmt.Sprint("the count after an attempt that is late by ", late), c.do(gateway, "get {t}k"), "1")
			})
		}
	}
}

// A deleted keyset takes its stored results with it when it expires, which the third owner may decide.
func TestALateAttemptDoesNotCreateADeletedKeysetWhileClocksDiffer(t *testing.T) {
	for late := 2 * time.Second; late < 45*time.Second; late += 4 * time.Second {
		withClocks(t, mistaken, func(c *cluster) {
			c.clocks[2] = offsets{skewMax, skewMax}
			c.setFault(freezeOnce(gateway, beforeForward, late))
			c.equal("the increment", c.do(gateway, "incr k"), "1")
			c.expect("getdel k", "1")
			time.Sleep(time.Minute)
			c.equal(fmt.Sprint("the key after an attempt that is late by ", late), c.do(gateway, "get k"), "nil")
		})
	}
}

func TestKeysExpireLateButNeverEarlyWhileClocksDiffer(t *testing.T) {
	withClocks(t, inDoubt, func(c *cluster) {
		c.equal("one key", c.do(gateway, "set {t}k v ex 60"), "OK")
		c.equal("a transaction", c.do(gateway, "set a v ex 60; set b v ex 60"), "OK OK")
		time.Sleep(59 * time.Second)
		c.expect("set {a}other v", "OK") // the runner removes what has expired in the keyset
		for _, member := range []int{0, 1, gateway} {
			c.equal("before the time", c.do(member, "get {t}k")+c.do(member, "mget a b")+c.do(member, "dbsize"), "vv v4")
		}
		time.Sleep(2*skewMax + 2*time.Second)
		c.equal("after the time", c.do(gateway, "exists {t}k a b"), "0")
	})
}

func TestAMemberThatDoesNotKnowTheTimeListsNoKeys(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.expect("set {t}k v ex 60", "OK")
		c.expect("set {t}stays v", "OK")
		time.Sleep(61 * time.Second)
		c.clocks[gateway] = offsets{earliest: -time.Since(time.Unix(0, 0).Add(-time.Hour))}
		for _, command := range []string{"keys *", "scan 0 count 1000", "dbsize", "randomkey"} {
			if got := c.do(gateway, command); !strings.Contains(got, "which keys have expired") {
				c.Errorf("%s gives %s", command, got)
			}
		}
	})
}

func TestTheLocksOfADeadMemberEndWhileClocksDiffer(t *testing.T) {
	withClocks(t, mistaken, func(c *cluster) {
		var passed atomic.Int32
		c.setFault(func(member int, _ point) error {
			if member == gateway && passed.Add(1) > 4 { // after the two locks
				return errLost
			}
			return nil
		})
		c.do(gateway, "mset a 1 b 1")
		c.setFault(func(member int, _ point) error {
			if member == gateway || member == 0 {
				return errDown
			}
			return nil
		})
		c.expect("mset a 2 b 2", "OK")
	})
}
