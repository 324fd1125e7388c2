package member_test

import (
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/member"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/proctest"
)

// filesIn returns the sizes and times of all that is in a directory.
func filesIn(t *testing.T, dir string) map[string][2]int64 {
	all := make(map[string][2]int64)
	expect.NoError(t, filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err == nil {
			all[path] = [2]int64{info.Size(), info.ModTime().UnixNano()}
		}
		return err
	}))
	return all
}

func TestCheckRefusesWhatAStartRefuses(t *testing.T) {
	t.Parallel()
	ca, file := proctest.NewCA(t), filepath.Join(t.TempDir(), "file")
	expect.NoError(t, os.WriteFile(file, []byte("short"), 0o600))
	used := membertest.ConfigOf(t, "a")
	m := membertest.StartConfig(t, used)
	running := used
	running.Listen = m.Endpoints().GRPC
	expect.NoError(t, member.Check(t.Context(), running))
	membertest.Stop(t, m)

	for words, change := range map[string]func(*member.Config){
		"--weight is 0":         func(c *member.Config) { c.Weight = 0 },
		"belongs to no cluster": func(c *member.Config) { c.Bootstrap = false },
		"not a directory":       func(c *member.Config) { c.DataDir = file },
		"--audit-log":           func(c *member.Config) { c.AuditLog = filepath.Join(c.DataDir, "none", "audit.log") },
		"--http":                func(c *member.Config) { c.HTTP = "127.0.0.1:99999" },
		`TLS for --name "a"`:    func(c *member.Config) { c.TLS.Dir = ca.MemberDir("b") },
		"--admin-password-file": func(c *member.Config) { c.TLS.Dir, c.AdminPasswordFile = ca.MemberDir("a"), file },
		"accounts are off":      func(c *member.Config) { c.TLS.Dir, c.HTTP = ca.MemberDir("a"), "0.0.0.0:0" },
		"keeps its name":        func(c *member.Config) { c.DataDir, c.Name = used.DataDir, "b" },
		"keeps its role":        func(c *member.Config) { c.DataDir, c.Role, c.Bootstrap = used.DataDir, state.RoleGateway, false },
	} {
		c := membertest.ConfigOf(t, "a")
		change(&c)
		before := filesIn(t, c.DataDir)
		expect.Says(t, member.Check(t.Context(), c), words)
		expect.Equal(t, words+": the directory is unchanged", maps.Equal(before, filesIn(t, c.DataDir)), true)
		membertest.StartIsRefused(t, c, words)
	}
	c := membertest.ConfigOf(t, "a")
	c.Listen, c.HTTP = "127.0.0.1:7600", "127.0.0.1:7600"
	expect.Says(t, member.Check(t.Context(), c), "--listen and --http")
	c.HTTP, c.Insecure = "192.0.2.77:0", true
	expect.Says(t, member.Check(t.Context(), c), "no interface of this host")
}

func TestCheckCoversEveryListenAddress(t *testing.T) {
	t.Parallel()
	for words, change := range map[string]func(*member.Config){
		"--listen and --redis ":        func(c *member.Config) { c.Redis = c.Listen },
		"--redis and --redis-sentinel": func(c *member.Config) { c.Redis, c.RedisSentinel = "127.0.0.1:6379", "127.0.0.1:6379" },
		"--redis 127.0.0.1:99999":      func(c *member.Config) { c.Redis = "127.0.0.1:99999" },
		"no interface of this host":    func(c *member.Config) { c.Redis = "192.0.2.77:6379" },
		"--listen and --http":          func(c *member.Config) { c.HTTP = "0.0.0.0:7600" },
		"--http and --redis":           func(c *member.Config) { c.HTTP, c.Redis = ":6379", "127.0.0.1:6379" },
	} {
		c := membertest.ConfigOf(t, "a")
		c.Listen = "127.0.0.1:7600"
		c.Insecure = true
		change(&c)
		expect.Says(t, member.Check(t.Context(), c), words)
	}
	c := membertest.ConfigOf(t, "a")
	c.Listen = "127.0.0.1:7600"
	c.Redis = "127.0.0.2:7600"
	expect.NoError(t, member.Check(t.Context(), c))
}

func TestSettingsOfTheFirstStartAreNotIgnoredSilently(t *testing.T) {
	t.Parallel()
	first := membertest.SecuredConfig(t, proctest.NewCA(t), "a")
	membertest.Stop(t, membertest.StartConfig(t, first))
	other := filepath.Join(t.TempDir(), "password")
	expect.NoError(t, os.WriteFile(other, []byte("another password"), 0o600))
	for _, test := range []struct {
		name, warning string
		change        func(*member.Config)
	}{
		{"nothing", "", func(*member.Config) {}},
		{"no flags", "", func(c *member.Config) {
			c.Bootstrap, c.Partitions, c.Replicas, c.AdminPasswordFile = false, 256, 3, other+".deleted"
		}},
		{"partitions", "--replicas are ignored", func(c *member.Config) { c.Bootstrap, c.Partitions = false, 16 }},
		{"replicas of a founder", "--replicas are ignored", func(c *member.Config) { c.Replicas = 3 }},
		{"chosen default", "--replicas are ignored", func(c *member.Config) { c.Bootstrap, c.Replicas, c.ReplicasGiven = false, 3, true }},
		{"password", "has another password", func(c *member.Config) { c.AdminPasswordFile = other }},
		{"hash seed", "--hash-seed is ignored", func(c *member.Config) { c.HashSeed = 7 }},
	} {
		var log strings.Builder
		c := first
		c.Logger = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn}))
		test.change(&c)
		expect.NoError(t, member.Check(t.Context(), c))
		if got := log.String(); !strings.Contains(got, test.warning) || test.warning == "" && got != "" {
			t.Errorf("%s: the log has %q, want %q", test.name, got, test.warning)
		}
	}
	first.Replicas = 2
	expect.Equal(t, "warnings of a start", membertest.StartConfig(t, first).Metric(t, "events_total", "ring_flags_ignored"), 1)
}
