package member

import (
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/testing/proctest"
)

// filesIn returns the sizes and times of all that is in a directory.
func filesIn(t *testing.T, dir string) map[string][2]int64 {
	all := make(map[string][2]int64)
	must(t, filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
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
	must(t, os.WriteFile(file, []byte("short"), 0o600))
	used := configOf(t, "a")
	m := startConfig(t, used)
	running := used
	running.Listen = m.endpoints.GRPC
	must(t, Check(t.Context(), running))
	stop(t, m)

	for words, change := range map[string]func(*Config){
		"--weight is 0":         func(c *Config) { c.Weight = 0 },
		"belongs to no cluster": func(c *Config) { c.Bootstrap = false },
		"not a directory":       func(c *Config) { c.DataDir = file },
		"--audit-log":           func(c *Config) { c.AuditLog = filepath.Join(c.DataDir, "none", "audit.log") },
		"--http":                func(c *Config) { c.HTTP = "127.0.0.1:99999" },
		`TLS for --name "a"`:    func(c *Config) { c.TLS.Dir = ca.MemberDir("b") },
		"--admin-password-file": func(c *Config) { c.TLS.Dir, c.AdminPasswordFile = ca.MemberDir("a"), file },
		"accounts are off":      func(c *Config) { c.TLS.Dir, c.HTTP = ca.MemberDir("a"), "0.0.0.0:0" },
		"keeps its name":        func(c *Config) { c.DataDir, c.Name = used.DataDir, "b" },
		"keeps its role":        func(c *Config) { c.DataDir, c.Role, c.Bootstrap = used.DataDir, state.RoleGateway, false },
	} {
		c := configOf(t, "a")
		change(&c)
		before := filesIn(t, c.DataDir)
		says(t, Check(t.Context(), c), words)
		equal(t, words+": the directory is unchanged", maps.Equal(before, filesIn(t, c.DataDir)), true)
		startIsRefused(t, c, words)
	}
	c := configOf(t, "a")
	c.Listen, c.HTTP = "127.0.0.1:7600", "127.0.0.1:7600"
	says(t, Check(t.Context(), c), "--listen and --http")
	c.HTTP, c.Insecure = "192.0.2.77:0", true
	says(t, Check(t.Context(), c), "no interface of this host")
}

func TestCheckCoversEveryListenAddress(t *testing.T) {
	t.Parallel()
	for words, change := range map[string]func(*Config){
		"--listen and --redis ":        func(c *Config) { c.Redis = c.Listen },
		"--redis and --redis-sentinel": func(c *Config) { c.Redis, c.RedisSentinel = "127.0.0.1:6379", "127.0.0.1:6379" },
		"--redis 127.0.0.1:99999":      func(c *Config) { c.Redis = "127.0.0.1:99999" },
		"no interface of this host":    func(c *Config) { c.Redis = "192.0.2.77:6379" },
		"--listen and --http":          func(c *Config) { c.HTTP = "0.0.0.0:7600" },
		"--http and --redis":           func(c *Config) { c.HTTP, c.Redis = ":6379", "127.0.0.1:6379" },
	} {
		c := configOf(t, "a")
		c.Listen = "127.0.0.1:7600"
		c.Insecure = true
		change(&c)
		says(t, Check(t.Context(), c), words)
	}
	c := configOf(t, "a")
	c.Listen = "127.0.0.1:7600"
	c.Redis = "127.0.0.2:7600"
	must(t, Check(t.Context(), c))
}

func TestSettingsOfTheFirstStartAreNotIgnoredSilently(t *testing.T) {
	t.Parallel()
	first := securedConfig(t, proctest.NewCA(t), "a")
	stop(t, startConfig(t, first))
	other := filepath.Join(t.TempDir(), "password")
	must(t, os.WriteFile(other, []byte("another password"), 0o600))
	for _, test := range []struct {
		name, warning string
		change        func(*Config)
	}{
		{"nothing", "", func(*Config) {}},
		{"no flags", "", func(c *Config) {
			c.Bootstrap, c.Partitions, c.Replicas, c.AdminPasswordFile = false, 256, 3, other+".deleted"
		}},
		{"partitions", "--replicas are ignored", func(c *Config) { c.Bootstrap, c.Partitions = false, 16 }},
		{"replicas of a founder", "--replicas are ignored", func(c *Config) { c.Replicas = 3 }},
		{"chosen default", "--replicas are ignored", func(c *Config) { c.Bootstrap, c.Replicas, c.ReplicasGiven = false, 3, true }},
		{"password", "has another password", func(c *Config) { c.AdminPasswordFile = other }},
		{"hash seed", "--hash-seed is ignored", func(c *Config) { c.HashSeed = 7 }},
	} {
		var log strings.Builder
		c := first
		c.Logger = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn}))
		test.change(&c)
		must(t, Check(t.Context(), c))
		if got := log.String(); !strings.Contains(got, test.warning) || test.warning == "" && got != "" {
			t.Errorf("%s: the log has %q, want %q", test.name, got, test.warning)
		}
	}
	first.Replicas = 2
	equal(t, "warnings of a start", metric(t, startConfig(t, first).observer.Registry(), "events_total", "ring_flags_ignored"), 1)
}
