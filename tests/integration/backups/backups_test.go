package backups_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/feature/backup/vault"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/kubemock"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica"
)

func newBackupKey(t *testing.T) string {
	path := filepath.Join(t.TempDir(), "key")
	expect.NoError(t, vault.AddKey(path))
	return path
}

func TestBackupFlagsAreChecked(t *testing.T) {
	t.Parallel()
	key, missing := newBackupKey(t), filepath.Join(t.TempDir(), "missing")
	for _, c := range []struct{ to, key, credentials, want string }{
		{"", key, "", "--backup-to is missing"},
		{"dir", "", "", "without --backup-key-file"},
		{"dir", missing, "", "reading the keys"},
		{"s4://bucket", key, "", "s3://BUCKET/PREFIX"},
		{"s3://bucket?endpoint=http://127.0.0.1:1", key, missing, "reading the credentials"},
	} {
		config := membertest.ConfigOf(t, "a")
		config.BackupTo, config.BackupKeyFile, config.BackupCredentialsFile = c.to, c.key, c.credentials
		expect.Says(t, config.Validate(), c.want)
	}
}

func TestAPodStartsWithABrokenBackupSecret(t *testing.T) {
	t.Parallel()
	api, c := kubemock.Start(t, "ringd", 3), membertest.ConfigOf(t, "ringd-0")
	c.Kubernetes, c.KubernetesAPI, c.KubernetesAccountDir = true, api.Addr, api.AccountDir
	c.BackupTo, c.BackupKeyFile = "s4://bucket", filepath.Join(t.TempDir(), "missing")
	expect.Says(t, c.Validate(), "s3://BUCKET/PREFIX")

	c.BackupTo, c.Replicas = t.TempDir(), 1
	m := membertest.StartConfig(t, c)
	membertest.CommitAll(t, m, nil)
	wait.For(t, "the status names the cause", func(ctx context.Context) error {
		h, err := m.Client().Monitor().Health(ctx, new(ringdv1.HealthRequest))
		if err == nil && !strings.Contains(h.GetBackups().String(), "reading the keys") {
			err = fmt.Errorf("the health is %v", h)
		}
		return err
	})
}

func TestAMemberWarnsOfAMistypedBackupLocation(t *testing.T) {
	t.Parallel()
	c := membertest.ConfigOf(t, "a")
	c.BackupTo = filepath.Join(t.TempDir(), "mistyped")
	c.BackupKeyFile = newBackupKey(t)
	m := membertest.StartConfig(t, c)
	wait.For(t, "the warning", func(ctx context.Context) error {
		r, err := m.Client().Monitor().Events(ctx, new(ringdv1.EventsRequest))
		if err == nil && !strings.Contains(r.String(), "backup_location_unusable") {
			err = fmt.Errorf("the events are %v", r)
		}
		return err
	})
}

// Accounts are on. Member a stores the data, and has a wrong key. Member b has the right one, and stores nothing.
func TestScheduledBackups(t *testing.T) {
	t.Parallel()
	ca, place := proctest.NewCA(t), vault.Config{Location: t.TempDir(), KeyFile: newBackupKey(t)}
	v, err := vault.Open(place)
	expect.NoError(t, err)
	defer v.Close()
	expect.NoError(t, expect.ErrOf(v.Mark(t.Context())))
	start := func(name, keyFile string, join ...string) *membertest.Member {
		c := membertest.SecuredConfig(t, ca, name, join...)
		c.BackupTo, c.BackupKeyFile, c.Alarms.Patience = place.Location, keyFile, 0.01
		c.BackupSkipBucketTypes = []string{"cache", "absent"}
		return membertest.StartConfig(t, c)
	}
	a := start("a", newBackupKey(t))
	membertest.CommitAll(t, a, nil)
	set := func(name, value string) {
		wait.For(t, name, func(ctx context.Context) error {
			return expect.ErrOf(a.Client().Admin().UpdateSettings(ctx, &ringdv1.UpdateSettingsRequest{Values: map[string]string{name: value}}))
		})
	}
	await := func(what string, holds func(b *ringdv1.BackupStatus, alarm string) bool) {
		t.Helper()
		wait.For(t, what, func(ctx context.Context) error {
			h, err := a.Client().Monitor().Health(ctx, new(ringdv1.HealthRequest))
			alarm := ""
			for _, raised := range h.GetAlarms() {
				if raised.Name == "backup_stale" {
					alarm = raised.Detail
				}
			}
			if err == nil && !holds(h.Backups, alarm) {
				err = fmt.Errorf("the health is %v", h)
			}
			return err
		})
	}
	put := func(key string, size int) {
		wait.For(t, "a put", func(ctx context.Context) error {
			return expect.ErrOf(a.Client().Bucket("b").Put(ctx, key, []byte(strings.Repeat("v", size))))
		})
	}
	put("small", 1)
	membertest.Agree(t, func() error {
		return a.Apply(t.Context(), state.Command{CreateBucketType: new(replica.NewBucketType("cache", 1))})
	})
	wait.For(t, "a put into the cache", func(ctx context.Context) error {
		return expect.ErrOf(a.Client().BucketType("cache").Bucket("b").Put(ctx, "k", []byte("v")))
	})
	set("backup_every", "1s")
	await("the alarm names the wrong key", func(_ *ringdv1.BackupStatus, alarm string) bool {
		return strings.Contains(alarm, "no backup has succeeded") && strings.Contains(alarm, "another key")
	})

	b := start("b", place.KeyFile, a.Endpoints().GRPC)
	await("b makes backups in turn", func(b *ringdv1.BackupStatus, _ string) bool { return b.GetLast().GetKind() == "changes" })
	wait.Until(t, "a serves the metrics of b's backups", func() bool { return a.Metric(t, "backup_size_bytes") > 0 })
	expect.Equal(t, "the interval in the metrics", a.Metric(t, "backup_interval_seconds"), 1)
	set("backup_every", "1h") // on a busy machine, a run takes so long that each backup is stale otherwise
	await("the alarm has ended", func(_ *ringdv1.BackupStatus, alarm string) bool { return alarm == "" })
	expect.Equal(t, "the audit log of b", membertest.Secured{Member: b}.AuditText(t), "")

	// b stops in a run that would take minutes. Member a has the right key by then.
	set("backup_every", "0")
	await("the last run has ended", func(b *ringdv1.BackupStatus, _ string) bool { return b.GetEvery().GetSeconds() == 0 && b.Runner == "" })
	key, err := os.ReadFile(place.KeyFile)
	expect.NoError(t, err)
	expect.NoError(t, os.WriteFile(a.Config.BackupKeyFile, key, 0o600))
	set("transfer_rate", "64KiB")
	// Other work takes the whole budget, which allows a burst.
	busy, endBusy := context.WithCancel(t.Context())
	defer endBusy()
	budget := a.Maintenance
	go func() {
		for busy.Err() == nil {
			budget.AwaitBudget(busy, 32<<20)
		}
	}()
	for i := range 4 {
		put(fmt.Sprint(i), 1<<20)
	}
	asked, err := ringdv1.NewBackupsClient(a.Client().Conn()).AskForBackup(t.Context(), new(ringdv1.AskForBackupRequest))
	expect.NoError(t, err)
	wait.Until(t, "the run begins", func() bool { return a.State().Backups.Run == asked.Run })
	runner, config := a, a.Config
	if a.State().Backups.Runner == b.ID {
		runner, config = b, b.Config
	}
	set("backup_every", "1h")
	membertest.Stop(t, runner)
	endBusy()
	config.Listen, config.Gossip, config.Logger = runner.Endpoints().GRPC, runner.Endpoints().Gossip, membertest.Discard
	if restarted := membertest.StartConfig(t, config); runner == a {
		a = restarted
	}
	set("transfer_rate", "1GiB")
	await("the backup is made after all", func(b *ringdv1.BackupStatus, _ string) bool { return b.GetLast().GetRun() > asked.Run })

	all, err := v.AllClusters(t.Context())
	expect.NoError(t, err)
	made, faults, err := all[0].Verify(t.Context(), nil)
	expect.NoError(t, err)
	expect.Equal(t, "faults", len(faults), 0)
	last := made[len(made)-1]
	expect.Equal(t, "the number", last.Number(), a.State().Backups.Last.Number)
	expect.Equal(t, "the records", last.Totals.Records, 5)
	expect.Equal(t, "the kind of the first backup that the owner writes", last.Kind(), "full")
}
