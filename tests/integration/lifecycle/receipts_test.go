package lifecycle_test

import (
	"encoding/hex"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica/causal"
)

func TestARaiseOfTheWindowOutlastsARestartOfAllMembers(t *testing.T) {
	t.Parallel()
	m := membertest.StartCluster(t, 1).Members[0]
	setWindow := func(window string) {
		membertest.Agree(t, func() error {
			return expect.ErrOf(m.Client().Admin().UpdateSettings(t.Context(),
				&ringdv1.UpdateSettingsRequest{Values: map[string]string{"once_window": window}}))
		})
	}
	setWindow("10s")
	setWindow("2h")
	membertest.Stop(t, m)
	m = membertest.StartConfig(t, m.Config)

	// An attempt from a minute ago would have left a receipt for only ten seconds.
	id := causal.NewRequestID(time.Now().Add(-time.Minute), [10]byte{0x70, 0, 0x80})
	retry := &ringdv1.PutRequest{
		Key: &ringdv1.Key{Bucket: []byte("posts"), Key: []byte("17")}, Value: []byte("like"),
		RequestId: hex.AppendEncode(nil, id[:]),
		Options:   &ringdv1.WriteOptions{Delivery: ringdv1.Delivery_DELIVERY_EXACTLY_ONCE},
	}
	var err error
	wait.Until(t, "the member decides about the retry", func() bool {
		err = expect.ErrOf(ringdv1.NewKVClient(m.Client().Conn()).Put(t.Context(), retry))
		return status.Code(err) != codes.Unavailable && status.Code(err) != codes.DeadlineExceeded
	})
	expect.RefusedWith(t, err, codes.InvalidArgument, "more than 10s ago")
}

// A member of release 0.8 repeats this call until it gets an answer.
func TestAnOlderMemberGetsAnAnswerAboutRaisesOfTheWindow(t *testing.T) {
	t.Parallel()
	m := membertest.Start(t, "a")
	expect.NoError(t, expect.ErrOf(m.Handler.Control(t.Context(), "window-raises", nil)))
}
