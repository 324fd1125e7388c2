package lifecycle_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

func TestLastWriteWinsStaysOnUntilItsLosersArePurged(t *testing.T) {
	t.Parallel()
	c := membertest.StartCluster(t, 2)
	a := c.Members[0]
	admin := ringdv1.NewAdminClient(membertest.Dial(t, a, ""))
	switchOff := func(ctx context.Context, name string) error {
		off := &ringdv1.BucketType{Name: name, LastWriteWins: new(false)}
		_, err := admin.UpdateBucketType(ctx, &ringdv1.UpdateBucketTypeRequest{BucketType: off})
		return err
	}
	old, newer := causal.Sibling{Value: []byte("old"), Time: 1}, causal.Sibling{Value: []byte("new"), Time: 2}
	cases := map[string]struct {
		siblings []causal.Sibling
		want     string
	}{
		"overwritten":   {[]causal.Sibling{old, newer}, "[new]"},
		"deleted":       {[]causal.Sibling{old, {Tombstone: true, Time: 2}}, "[]"},
		"written-again": {[]causal.Sibling{{Tombstone: true, Time: 1}, newer}, "[new]"},
	}
	keyIn := func(name string) replica.Key { return replica.Key{Type: name, Bucket: "b", Key: "k"} }
	for name, concurrent := range cases {
		newest := replica.NewBucketType(name, 2)
		newest.LastWriteWins = true
		c.Create(t, newest)
		storeConcurrent(t, keyIn(name), concurrent.siblings, c.Members[1])
		wait.Limits{Attempt: wait.Within}.For(t, "the refusal for "+name, func(ctx context.Context) error {
			err := switchOff(ctx, name)
			if err == nil {
				t.Errorf("%s: last-write-wins was switched off", name)
			} else if strings.Contains(err.Error(), "ringctl purge --wait") {
				return nil
			}
			return err
		})
	}
	prepareWholePurge(t, c)
	for name, concurrent := range cases {
		wait.Limits{Attempt: wait.Within}.For(t, "the switch of "+name, func(ctx context.Context) error { return switchOff(ctx, name) })
		shown := causal.Fold(membertest.Get(t, a, keyIn(name)), causal.FoldOptions{Now: time.Now().UnixMilli()})
		var got []string
		if shown.Live() {
			for _, s := range shown.Siblings {
				got = append(got, string(s.Value))
			}
		}
		expect.Equal(t, "the siblings of "+name, fmt.Sprint(got), concurrent.want)
	}
}
