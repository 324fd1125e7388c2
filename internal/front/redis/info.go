package redis

import (
	"fmt"
	"net"
	"os"
	"runtime"
	"runtime/metrics"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringd/ringd/internal/base/clock"
	"github.com/ringd/ringd/internal/base/glob"
	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/format/redisdb"
	"github.com/ringd/ringd/internal/format/resp"
)

// redisVersion is the Redis version that ringd reports. Client libraries use it to decide which
// commands to send.
const redisVersion = "7.2.4"

var noCluster = always(resp.Error("ERR This instance has cluster support disabled"))

// infoSection is a part of INFO. The names and values of its fields alternate.
type infoSection struct {
	name   string
	fields []any
}

// infoSections returns the sections of INFO. The caller fills in the Keyspace section.
func (c *conn) infoSections() []infoSection {
	s, m := c.server, c.server.config.Describe()
	_, port, _ := net.SplitHostPort(c.raw.LocalAddr().String())
	uptime, commands := clock.Now().Sub(s.began), uint64(0)
	for _, count := range s.received {
		commands += count.Load()
	}
	s.mu.Lock()
	clients := len(s.mu.conns)
	s.mu.Unlock()
	heap := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	metrics.Read(heap)
	used := heap[0].Value.Uint64()
	return []infoSection{
		{"Server", []any{
			"redis_version", redisVersion, "redis_mode", c.mode, "ringd_version", m.Version,
			"ringd_member", strconv.QuoteToASCII(m.Name),
			"os", runtime.GOOS, "arch_bits", 64, "process_id", os.Getpid(), "run_id", m.ID, "tcp_port", port,
			"uptime_in_seconds", int(uptime.Seconds()), "uptime_in_days", int(uptime.Hours() / 24),
		}},
		{
			"Clients", []any{
				"connected_clients", clients, "maxclients", m.ClientsMax, "blocked_clients", s.blocked.Load(),
			},
		},
		{"Memory", []any{
			"used_memory", used, "used_memory_human", fmt.Sprintf("%.2fM", float64(used)/(1<<20)),
			"maxmemory", 0, "maxmemory_policy", "noeviction",
			"mem_clients_normal", s.config.Budget.Used(),
		}},
		{"Persistence", []any{"loading", 0, "aof_enabled", 1}},
		{
			"Stats", []any{
				"total_connections_received", s.lastID.Load(), "total_commands_processed", commands, "evicted_keys", 0,
			},
		},
		{"Replication", []any{"role", "master", "connected_slaves", 0}},
		{"Cluster", []any{"cluster_enabled", 0}},
		{"Keyspace", nil},
	}
}

func (c *conn) info(args []string) resp.Reply {
	isAsked := func(name string) bool {
		return slices.ContainsFunc(args[1:], func(asked string) bool { return strings.EqualFold(asked, name) })
	}
	isAll := len(args) == 1 || isAsked("default") || isAsked("all") || isAsked("everything")
	var texts []string
	for _, section := range c.infoSections() {
		if isAll || isAsked(section.name) {
			if section.name == "Keyspace" && c.mode == Standalone {
				section.fields = c.keyspace(isAsked(section.name))
			}
			text := fmt.Appendf(nil, "# %s\r\n", section.name)
			for field := range slices.Chunk(section.fields, 2) {
				text = fmt.Appendf(text, "%v:%v\r\n", field...)
			}
			texts = append(texts, string(text))
		}
	}
	return resp.Verbatim(strings.Join(texts, "\r\n"))
}

// keyspace returns an INFO field for each database that has keys. Unless the client named this
// section, it waits only briefly for fresh counts, because many clients send INFO whenever they
// connect.
func (c *conn) keyspace(isNamed bool) (fields []any) {
	timeout := 100 * time.Millisecond
	if isNamed {
		timeout = 3 * time.Second
	}
	for db, t := range c.session.RedisTallies(c.server.ctx, timeout) {
		if t.Keys > 0 {
			fields = append(fields, fmt.Sprint("db", db),
				fmt.Sprintf("keys=%.0f,expires=%.0f,avg_ttl=%.0f", t.Keys, t.Expiring, t.TimeLeft/max(t.Expiring, 1)))
		}
	}
	return fields
}

// configPatternsMax bounds the patterns of CONFIG GET. It exceeds the number of Redis' settings.
const configPatternsMax = 1024

var configCommands = subcommands{
	"get": {1, configPatternsMax, (*conn).getConfig},

	"resetstat": {}, "rewrite": {}, "set": {},
}

// getConfig implements CONFIG GET. It reports the Redis settings that best describe ringd's
// behavior.
func (c *conn) getConfig(patterns []string) resp.Reply {
	settings := []string{
		"appendfsync", "always", "appendonly", "yes", "cluster-enabled", "no", "databases", strconv.Itoa(redisdb.Count),
		"maxclients", strconv.Itoa(c.server.config.Describe().ClientsMax), "maxmemory", "0",
		"maxmemory-policy", "noeviction",
		"notify-keyspace-events", "", "replica-read-only", "yes", "save", "", "slave-read-only", "yes", "timeout", "0",
	}
	for i := range patterns {
		patterns[i] = strings.ToLower(patterns[i])
	}
	var found []string
	var budget glob.Budget
	for setting := range slices.Chunk(settings, 2) {
		if slices.ContainsFunc(patterns, func(p string) bool { return budget.Match(p, setting[0]) }) {
			found = append(found, setting...)
		}
	}
	if budget.IsSpent() {
		return command.ErrPattern.Reply()
	}
	return textMap(found...)
}

func (c *conn) role([]string) resp.Reply {
	if c.mode == Sentinel {
		return resp.Array(resp.Bulk("sentinel"), resp.Bulks(masterNames))
	}
	return resp.Array(resp.Bulk("master"), resp.Integer(0), resp.Array())
}

// wait answers WAIT immediately: each earlier write was on disk at a majority before its reply.
func (c *conn) wait(args []string) resp.Reply {
	for _, count := range args[1 : len(args)-1] {
		if _, ok := resp.ParseInteger(count); !ok {
			return resp.Error("ERR value is not an integer or out of range")
		}
	}
	switch timeout, ok := resp.ParseInteger(args[len(args)-1]); {
	case !ok:
		return resp.Error("ERR timeout is not an integer or out of range")
	case timeout < 0:
		return resp.Error("ERR timeout is negative")
	}
	return resp.Integer(c.server.config.Describe().Copies - 1)
}

func (c *conn) waitAOF(args []string) resp.Reply {
	replicas := c.wait(args)
	if replicas.IsError() {
		return replicas
	}
	return resp.Array(resp.Integer(1), replicas)
}
