package backups_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/handoff/upkeep"
	"github.com/ringd/ringd/internal/feature/backup/backingup"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
)

// storeHint gives the holder the only copy of a new key, as a hint for the owner.
func storeHint(t *testing.T, holder, owner *membertest.Member) {
	slot, _ := holder.State().Ring.SlotOf(0, owner.ID)
	store := replica.Store{Key: membertest.KeyIn(holder, replica.DefaultBucketType, 0), Object: membertest.Object(1), Slot: slot}
	answer := make(chan replica.Message, 1)
	action := upkeep.Action{Do: upkeep.Ask{To: holder.ID, Fallback: true, Message: store}}
	holder.Maintenance.Do(t.Context(), action, func(d upkeep.Done) { answer <- d.Answer })
	expect.NoError(t, membertest.FailureOf(wait.Receive(t, "an answer", answer)))
}

func TestABackupAwaitsOrReportsHints(t *testing.T) {
	t.Parallel()
	c := startBackedUp(t, slices.Repeat([]string{t.TempDir()}, 3)...)
	a := c.Members[0]
	c.Set(t, func(s *state.Settings) { s.HintEvery = 5 * time.Second })
	for i := range int64(2) { // the second hint comes just after a delivery
		storeHint(t, a, c.Members[1])
		made, _ := c.backUp()
		expect.Equal(t, "the records", made.Totals.Records, i+1)
	}

	membertest.Stop(t, c.Members[2])
	wait.Until(t, "the owner is down", func() bool { return !a.Node.Alive()[c.Members[2].ID] })
	storeHint(t, a, c.Members[2])
	warnings := backingup.AwaitHints(t.Context(), a.Client(), func(ctx context.Context, m *ringdv1.Member) (uint64, error) {
		got, err := c.Members[m.Name[0]-'a'].Client().Admin().Transfers(ctx, &ringdv1.TransfersRequest{AwaitHints: true})
		return got.GetHints().GetKept(), err
	})
	if len(warnings) != 2 || !strings.HasPrefix(warnings[0], "1 of 3 members") || !strings.HasPrefix(warnings[1], "1 hints wait") {
		t.Errorf("the warnings are %q", warnings)
	}
}
