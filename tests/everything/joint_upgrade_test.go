package everything

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/internal/testing/process"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// jointWritesEndDowngrades checks that transactions take locks while a member speaks the last release's protocol, and that
// this release refuses to start once they no longer do. last and present are the paths of the members' programs.
func jointWritesEndDowngrades(t *testing.T, last, present string) {
	c := proctest.StartPartitioned(t, 3, 8, proctest.Program(last), proctest.Host(proctest.RandomHost()))
	c.Ctl().Must(t, "bucket-type", "create", "bank", "--strict")
	app := c.Client()
	b := app.BucketType("bank").Bucket("b")
	replace := func(m *proctest.Process, program string, args ...string) {
		m.Stop()
		startAs(m, program, args...)
		c.WaitServing()
	}
	serial := 0
	// transact commits some transactions, and returns how many the members of the present release have counted as joint.
	transact := func() (joints float64) {
		for range 20 {
			serial++
			value := fmt.Append(nil, serial)
			wait.For(t, "a transaction", func(ctx context.Context) error {
				_, err := app.Transact(ctx, client.Transaction{Then: []client.Operation{b.PutOp("a", value), b.PutOp("b", value)}})
				return err
			})
		}
		for _, m := range c.Members {
			if m.Program == present {
				n, err := process.Metric(t.Context(), m.At.HTTP, "ringd_transaction_joint_total")
				if err != nil {
					t.Fatal(err)
				}
				joints += n
			}
		}
		return joints
	}
	wantLocks := func(when string) {
		if joints := transact(); joints > 0 {
			t.Fatalf("%v transactions took no locks %s", joints, when)
		}
	}

	first, third := c.Members[0], c.Members[2]
	replace(first, present)
	replace(c.Members[1], present)
	wantLocks("beside the last release")
	replace(third, present, "--wire-max=11")
	wantLocks("beside a member with --wire-max")
	replace(first, last)
	wantLocks("after a downgrade")
	replace(first, present)

	replace(third, present)
	wait.Until(t, "joint writes commit", func() bool { return transact() > 0 })
	third.Stop()
	wantRefusal := func(program, words string, args ...string) {
		third.Program = program
		if said := third.StartRefused(args...); !strings.Contains(said, words) {
			t.Errorf("the refusal lacks %q: %s", words, said)
		}
	}
	wantRefusal(last, "a later release of ringd has written it: start that release")
	wantRefusal(present, "transactions have committed in one phase", "--wire-max=11")
	startAs(third, present)
	c.WaitServing()
	first.Stop()
	for _, key := range []string{"a", "b"} {
		wait.For(t, "the last value of "+key, func(ctx context.Context) error {
			read, err := b.Get(ctx, key)
			if err != nil {
				return err
			}
			return same(key, string(read.Siblings[0].Value), serial)
		})
	}
}
