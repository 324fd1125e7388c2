//go:build nightly

package backups

import (
	"context"
	"flag"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/testing/process"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
)

var bankBackups = flag.Int("backups.count", 50, "how many backups each scenario of TestBank makes")

const (
	// killEvery is the number of backups from one kill to the next.
	killEvery = 4
	// killWithin is how soon after the claim of a run a member is killed. It is about the time of a small backup.
	killWithin = 400 * time.Millisecond
)

func TestBank(t *testing.T) {
	t.Parallel()
	t.Run("healthy", func(t *testing.T) { testBank(t, false) })
	t.Run("killed", func(t *testing.T) { testBank(t, true) })
}

func testBank(t *testing.T, kills bool) {
	c := startSource(t)
	c.administer("settings", "set", "backup_full_every", "15s")
	banks := openBanks(c)
	opened := c.backUp()

	ctx, stop := context.WithCancel(t.Context())
	var transferring sync.WaitGroup
	t.Cleanup(transferring.Wait)
	for _, b := range banks {
		for _, at := range c.running() {
			transferring.Go(func() { b.keepTransferring(ctx, at) })
		}
	}
	for i := range *bankBackups {
		for _, b := range banks {
			b.awaitTransfers(t)
		}
		if kills && i%killEvery == 1 {
			c.killDuringBackup()
		} else {
			c.backUp()
		}
	}
	stop()
	transferring.Wait()
	for _, b := range banks {
		shared := 0.0
		for _, at := range c.running() {
			n, err := process.Metric(t.Context(), at.HTTP, b.sharedMetric)
			c.must(err)
			shared += n
		}
		t.Logf("%s: %d transfers or bursts; since the members' starts, %v requests in batches", b.name, b.transfers.Load(), shared)
		if shared == 0 && !kills {
			t.Errorf("%s: no transfers have formed a batch", b.name)
		}
		if balances := b.read(c); sum(balances) != total {
			t.Fatalf("%s: the live cluster has the total %d", b.name, sum(balances))
		}
	}

	listed, err := c.list("list")
	c.must(err)
	made := slices.DeleteFunc(listed.Backups, func(b *backup) bool { return b.Number <= opened.Number })
	c.startCluster(1, 2*partitions).judgeTotals(banks, made)
	if len(made) < *bankBackups {
		t.Errorf("%d backups were made, and fewer are listed", *bankBackups)
	}
}

// killDuringBackup asks for a backup, and kills a member while it is made. It restarts the member, and waits for a backup.
func (c *cluster) killDuringBackup() {
	order := rand.Perm(len(c.Members))
	conn := proctest.Conn(c.t, c.Members[order[0]])
	var asked *ringdv1.AskForBackupResponse
	patiently.For(c.t, "asking for a backup", func(ctx context.Context) (err error) {
		asked, err = ringdv1.NewBackupsClient(conn).AskForBackup(ctx, new(ringdv1.AskForBackupRequest))
		return err
	})
	wait.Until(c.t, "a member has claimed the run", func() bool {
		health, _ := ringdv1.NewMonitorClient(conn).Health(c.t.Context(), new(ringdv1.HealthRequest))
		return health.GetBackups().GetRuns() >= asked.Run
	})
	<-time.After(rand.N(killWithin))
	c.Members[order[1]].Kill()
	if rand.IntN(2) == 0 {
		restartKilled(c.Cluster)
	}
	c.backUp()
	restartKilled(c.Cluster)
}

// judgeTotals restores each backup, and demands the exact totals.
func (c *cluster) judgeTotals(banks []*bank, backups []*backup) {
	previous := make(map[*bank][]int)
	changed := make(map[*bank]int)
	for _, made := range backups {
		notes := c.restore(made, "--overwrite")
		if made.NotWholeBecause != "" || strings.Contains(notes, "may have transactions in part") {
			c.t.Errorf("%v has the mark %q, and its restore says %q", made, made.NotWholeBecause, notes)
		}
		for _, b := range banks {
			balances := b.read(c)
			if sum(balances) != total {
				c.t.Errorf("%s: the total of %v is off by %d", b.name, made, sum(balances)-total)
			}
			if !slices.Equal(balances, previous[b]) {
				changed[b]++
			}
			previous[b] = balances
		}
	}
	// Outdated balances have the right total, too.
	for _, b := range banks {
		if changed[b] < *bankBackups {
			c.t.Errorf("%s: transfers have preceded %d backups, but only %d have new balances", b.name, *bankBackups, changed[b])
		}
	}
}

func sum(balances []int) (n int) {
	for _, b := range balances {
		n += b
	}
	return n
}
