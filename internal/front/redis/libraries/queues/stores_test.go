package queues

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/format/resp"
	"github.com/ringd/ringd/internal/testing/process"
	"github.com/ringd/ringd/internal/testing/wait"
)

// A store is three servers, which end with the test.
type store interface {
	// servers returns the addresses at which clients are served now. It may be called from any goroutine.
	servers() []string
	// kill ends a server as kill -9 does. Revive starts it again, and waits until it has its place back.
	kill(server string) (revive func())
	// sharedCommits returns how many calls have committed in one transaction with those of other connections.
	sharedCommits() int
}

const serverCount = 3

type ringdStore struct {
	t  *testing.T
	mu sync.Mutex
	// ready has the members that a health check would pass, by the addresses of their Redis ports.
	ready map[string]*process.Process
	// sharedByKilled is what the killed members had counted of shared commits.
	sharedByKilled int
}

func startRingd(t *testing.T) store {
	s := &ringdStore{t: t, ready: map[string]*process.Process{}}
	var members []*process.Process
	var join []string
	for i := range serverCount {
		// Connections come from 127.0.0.1, so none of them can take the port of a member that is down.
		m := &process.Process{Name: fmt.Sprint("m", i), Dir: t.TempDir(), Program: *ringdProgram, Host: fmt.Sprint("127.0.0.", 2+i)}
		ports, err := process.FreeAddresses(m.Host, 3)
		must(t, err)
		m.Args = []string{"--listen", ports[0], "--gossip", ports[1], "--redis", ports[2], "--log-level", "warn", "--memory", "1GiB"}
		m.Output, members, join = newLog(t, m.Name), append(members, m), append(join, ports[0])
		t.Cleanup(m.Kill)
	}
	for _, m := range members {
		m.Args = append(m.Args, "--partitions", "16", "--bootstrap-expect", fmt.Sprint(serverCount), "--join", strings.Join(join, ","))
		must(t, m.Begin())
	}
	for _, m := range members {
		s.admit(m)
	}
	return s
}

// admit waits until a member is ready, and has answered a command. The first command creates the bucket type.
func (s *ringdStore) admit(m *process.Process) {
	must(s.t, m.Serving(s.t.Context()))
	wait.For(s.t, m.Name+" to be ready", func(context.Context) error {
		response, err := http.Get("http://" + m.At.HTTP + "/readyz")
		if err != nil {
			return err
		}
		if _ = response.Body.Close(); response.StatusCode != http.StatusOK {
			return errors.New(response.Status)
		}
		_, err = ask(m.At.Redis, "SET", "first", "1")
		return err
	})
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ready[m.At.Redis] = m
}

func (s *ringdStore) servers() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Sorted(maps.Keys(s.ready))
}

func (s *ringdStore) kill(server string) func() {
	s.mu.Lock()
	m := s.ready[server]
	delete(s.ready, server)
	s.mu.Unlock()
	s.sharedByKilled += s.sharedCommitsAt(m)
	m.Kill()
	return func() {
		must(s.t, m.Begin())
		s.admit(m)
	}
}

func (s *ringdStore) sharedCommits() int {
	s.mu.Lock()
	members := slices.Collect(maps.Values(s.ready))
	s.mu.Unlock()
	shared := s.sharedByKilled
	for _, m := range members {
		shared += s.sharedCommitsAt(m)
	}
	return shared
}

// sharedCommitsAt returns 0 for an earlier release, which lacks the metric.
func (s *ringdStore) sharedCommitsAt(m *process.Process) int {
	n, _ := process.Metric(s.t.Context(), m.At.HTTP, "ringd_redis_shared_commits_total")
	return int(n)
}

// redisStore is a master and two replicas that sync every write, with three sentinels. These give up on a master after two seconds,
// where the default is thirty.
type redisStore struct {
	t         *testing.T
	dir       string
	sentinels []string
	// kills end the servers, by their addresses.
	kills map[string]func()
}

func startRedis(t *testing.T) store {
	addresses, err := process.FreeAddresses("127.0.0.1", 2*serverCount)
	must(t, err)
	s := &redisStore{t: t, dir: t.TempDir(), sentinels: addresses[serverCount:], kills: map[string]func(){}}
	for _, address := range addresses[:serverCount] {
		s.startServer(address, addresses[0])
	}
	s.awaitReplicas(func() []string { return addresses[:1] }) // so that the sentinels find them at their first look
	for _, address := range s.sentinels {
		s.start(address, "sentinel monitor queues "+withSpace(addresses[0])+" 2\n"+
			"sentinel down-after-milliseconds queues 2000\nsentinel failover-timeout queues 5000\n", "--sentinel")
	}
	s.awaitSentinels()
	return s
}

func (*redisStore) sharedCommits() int { return 0 }

func withSpace(address string) string { return strings.Replace(address, ":", " ", 1) }

func (s *redisStore) startServer(address, master string) {
	config := fmt.Sprintf("databases 32\nappendonly yes\nappendfsync always\nrepl-diskless-sync-delay 0\nappenddirname %q\ndbfilename %q\n", address, address+".rdb")
	if address != master {
		config += "replicaof " + withSpace(master) + "\n"
	}
	s.start(address, config)
}

func (s *redisStore) start(address, config string, args ...string) {
	host, port, _ := net.SplitHostPort(address)
	path := filepath.Join(s.dir, port+".conf")
	must(s.t, os.WriteFile(path, fmt.Appendf(nil, "bind %s\nport %s\ndir %q\nloglevel warning\n%s", host, port, s.dir, config), 0o600))
	ctx, cancel := context.WithCancel(s.t.Context())
	cmd := command(ctx, newLog(s.t, address), append([]string{"redis-server", path}, args...)...)
	s.kills[address] = sync.OnceFunc(func() { cancel(); _ = cmd.Wait() })
	s.t.Cleanup(s.kills[address])
	must(s.t, cmd.Start())
}

func (s *redisStore) awaitReplicas(master func() []string) {
	wait.For(s.t, "the replicas to follow", func(context.Context) error {
		info, err := ask(strings.Join(master(), ""), "INFO", "replication")
		if strings.Count(info.Text, "state=online") < serverCount-1 {
			return errors.Join(err, errors.New(info.Text))
		}
		return nil
	})
}

// awaitSentinels waits until each sentinel knows the others, and could promote either replica.
func (s *redisStore) awaitSentinels() {
	for _, sentinel := range s.sentinels {
		wait.For(s.t, "a sentinel to know all servers", func(context.Context) error {
			others, errOthers := ask(sentinel, "SENTINEL", "SENTINELS", "queues")
			replicas, err := ask(sentinel, "SENTINEL", "REPLICAS", "queues")
			if text := replicas.String(); len(others.Elements) < serverCount-1 || len(replicas.Elements) < serverCount-1 ||
				strings.Contains(text, "s_down") || strings.Contains(text, "disconnected") {
				return errors.Join(err, errOthers, errors.New(text))
			}
			return nil
		})
	}
}

func (s *redisStore) servers() []string {
	master, err := ask(s.sentinels[0], "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "queues")
	if err != nil {
		return nil
	}
	return []string{net.JoinHostPort(master.Elements[0].Text, master.Elements[1].Text)}
}

func (s *redisStore) kill(server string) func() {
	s.kills[server]()
	return func() {
		var master []string
		wait.Until(s.t, "another master", func() bool { master = s.servers(); return len(master) > 0 && master[0] != server })
		s.startServer(server, master[0])
		s.awaitReplicas(s.servers) // the sentinels may choose yet another one
		s.awaitSentinels()
	}
}

// ask sends one command on a connection of its own. An error reply is an error.
func ask(address string, command ...string) (resp.Reply, error) { return askAll(address, command) }

// askAll is like ask, and returns the reply to the last command.
func askAll(address string, commands ...[]string) (resp.Reply, error) {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		return resp.Reply{}, err
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(10 * time.Second))
	replies, err := resp.Exchange(conn, resp.NewReader(conn), commands)
	if err != nil {
		return resp.Reply{}, err
	}
	if i := slices.IndexFunc(replies, resp.Reply.IsError); i >= 0 {
		return resp.Reply{}, errors.New(replies[i].Text)
	}
	return replies[len(replies)-1], nil
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
