package e2e

import (
	"context"
	"regexp"
	"strconv"
	"testing"

	"github.com/ringd/ringd/internal/testing/process"
	"github.com/ringd/ringd/internal/testing/proctest"
)

// TestMemory writes and reads large values, with more writes at once than the member takes on.
func TestMemory(t *testing.T) {
	t.Parallel()
	const limit, keys = 512 << 20, 400
	s := newSite(t, 1, 32, proctest.Args("--memory", "512MiB"))
	bucket := s.client.Bucket("b")
	s.each(keys, 32, func(ctx context.Context, i int) error {
		_, err := bucket.Put(ctx, strconv.Itoa(i), noise)
		return err
	})
	s.each(keys, 32, func(ctx context.Context, i int) error {
		_, err := bucket.Get(ctx, strconv.Itoa(i))
		return err
	})
	peak, err := process.ResidentPeak(s.Members[0].Pid())
	s.check(err)
	if t.Logf("at most %d MiB", peak>>20); peak > limit+limit/10 {
		t.Error("that is more than a tenth above the limit")
	}
	r := proctest.NewCtl(t).Run(within(t), "status", "--addr", s.Addrs()[0])
	if !regexp.MustCompile(`\d\d of 512 MiB`).MatchString(r.Stdout) {
		t.Errorf("the status does not show the memory: %s (%v)", r.Stdout, r.Err)
	}
}
