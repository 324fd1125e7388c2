package store

import (
	"testing"
	"time"

	"github.com/ringd/ringd/internal/feature/redis/script"
)

func TestALongScriptEndsWithItsCall(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.commandTakes = 100 * time.Millisecond
		const loop = "eval for~i=1,ARGV[1]~do~redis.call('incr','undeclared')~end 0 "
		for _, rounds := range []string{"25", "1e9"} { // the script runs twice, because it has not declared its key
			began := time.Now()
			c.expectWords(loop+rounds, "take too long")
			c.equal("in time", time.Since(began) < callWithin+time.Second/2, true)
		}
		c.expect(loop+"15", "nil")
		c.expect("get undeclared", "15")
	})
}

// A namedCaller is a Caller that has logged in.
type namedCaller struct {
	Caller
	name string
}

func (c namedCaller) User() string { return c.name }

func TestAnotherUsersEvalDoesNotMakeALoadedScriptExpire(t *testing.T) {
	inCluster(t, func(c *cluster) {
		digest := script.Digest("return 1")
		c.equal("SCRIPT LOAD", c.carryOutAs(namedCaller{c, "shop"}, 0, callOf("script load return~1")), digest)
		c.equal("EVAL", c.carryOutAs(namedCaller{c, "reports"}, 0, callOf("eval return~1 0")), "1")
		time.Sleep(2 * evalTTL)
		c.expect("script exists "+digest, "1")
	})
}
