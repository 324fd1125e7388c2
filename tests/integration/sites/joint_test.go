package sites_test

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"testing"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/clustertest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// keysOfWriter is how many keys each transaction of a writer has.
const keysOfWriter = 4

// countUp gives all keys of a writer the next number, one transaction after the other, until one fails.
func (s *testSite) countUp(writer string) (acknowledged int, _ error) {
	ctx, cancel := context.WithTimeout(s.t.Context(), 3*wait.Within)
	defer cancel()
	for ; ; acknowledged++ {
		var puts []client.Operation
		for i := range keysOfWriter {
			puts = append(puts, s.bucket("t").PutOp(fmt.Sprint(writer, "-", i), []byte(strconv.Itoa(acknowledged+1))))
		}
		if _, err := s.client().Transact(ctx, client.Transaction{Then: puts}); err != nil {
			return acknowledged, err
		}
	}
}

func (s *testSite) metric(name string) int {
	return clustertest.Metric(s.t, s.cluster, name, "m1", "m2", "m3")
}

func TestHomeMovesUnderJointWrites(t *testing.T) {
	t.Parallel()
	west, east := startSite(t, "west", 3, 8), startSite(t, "east", 3, 8)
	west.create(strict("t"))
	east.link(west, "t")
	type end struct {
		acknowledged int
		err          error
	}
	for _, move := range [][2]*testSite{{west, east}, {east, west}} {
		from, to := move[0], move[1]
		for _, m := range []string{"m1", "m2", "m3"} {
			wait.For(t, m+" takes writes", func(ctx context.Context) error {
				return errOf(from.cluster.Member(m).Client().BucketType("t").Bucket("b").Put(ctx, "k", nil))
			})
		}
		to.awaitStatus(isCaughtUp)
		ends := make(map[string]<-chan end)
		for _, writer := range []string{from.name + "1", from.name + "2"} {
			ends[writer] = wait.Async(func() (e end) {
				e.acknowledged, e.err = from.countUp(writer)
				return e
			})
		}
		wait.Until(t, "joint writes commit", func() bool { return from.metric("ringd_transaction_joint_total") > 40 })
		for writer := range ends {
			wait.For(t, "the mirror has the keys", func(ctx context.Context) error {
				return errOf(to.bucket("t").Get(ctx, fmt.Sprint(writer, "-", keysOfWriter-1)))
			})
		}
		from.demote("t")
		to.promote("t", "Nothing is lost")

		for writer, ended := range ends {
			e := wait.Receive(t, "the end of a writer", ended)
			read, err := to.bucket("t").Get(t.Context(), writer+"-0")
			must(t, err)
			value := string(read.Siblings[0].Value)
			hasUnanswered := errors.Is(e.err, client.ErrUnknown) && value == strconv.Itoa(e.acknowledged+1)
			if value != strconv.Itoa(e.acknowledged) && !hasUnanswered {
				t.Errorf("%s has %s, after %d acknowledged transactions and the error %v", to.name, value, e.acknowledged, e.err)
			}
			for i := range keysOfWriter {
				to.awaitValues("t", fmt.Sprint(writer, "-", i), value)
			}
		}
		_, err := from.countUp("late")
		mustRefuse(t, err, "read-only at this site")
		wait.Until(t, "no key is held", func() bool { return from.metric("ringd_vnode_holds") == 0 })
		east.link(west, "t")
	}
	east.awaitStatus(isCaughtUp)
	if verdict, err := east.verify(west, "t"); err != nil || verdict.Keys < 4*keysOfWriter || verdict.Differing != 0 {
		t.Errorf("verify: got %v, %v", verdict, err)
	}
}
