//go:build nightly

package everything

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"os/exec"
	"strings"
	"sync"
	"testing"

	"github.com/ringd/ringd/internal/format/resp"
	"github.com/ringd/ringd/internal/testing/process"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// workingTree stands for the present source where a commit is expected.
const workingTree = "."

// side is one of the two clusters of a comparison.
type side struct {
	*world
	commit string
	// proxy is in front of each member's gRPC port. Members and the Go client connect through it.
	proxy delayProxy
	// web and neighbour are the HTTP clients of appUser and of clerk.
	web, neighbour *http.Client
	// redis has appUser's connections to the Redis port of the entry member.
	redis []redisConn
}

// newSide builds a revision, and returns a side that has no cluster yet.
func newSide(t *testing.T, revision string) *side {
	if revision == workingTree {
		built := proctest.Build(t, "", shopPackage, "./cmd/ringctl")
		return &side{world: emptyWorld(t, release(built)), commit: "HEAD"}
	}
	// The source is cached by this name, so it must not be that of a branch.
	hash, err := exec.Command("git", "rev-parse", "--verify", "--short=8", revision+"^{commit}").Output()
	if err != nil {
		t.Fatalf("this clone has no commit %q: %v", revision, err)
	}
	s := &side{world: emptyWorld(t, release(t.TempDir())), commit: strings.TrimSpace(string(hash))}
	s.must(buildRelease(s.commit, string(s.release)))
	return s
}

// start starts three members, and prepares them for the applications. The flags are for the founder.
func (s *side) start(apps []application, flags ...string) {
	// Each service polls its timers, so both sides have to run the same ones.
	services := "SHOP_SERVICES="
	for _, a := range apps {
		if a.grantType == "calls" {
			services += " " + a.bucket
		}
	}
	environment := proctest.Wrap("env", services, "GOMAXPROCS=2") // some limits grow with the cores
	s.Cluster = proctest.Of(s.t)
	for i := range 3 {
		s.Members = append(s.Members, s.proxiedMember(fmt.Sprint("m", i), environment))
	}
	s.Bootstrap(8, append(flags, "--admin-password-file", s.passwordFile)...)
	// Scheduled work would count for whichever application runs at the time. Anti-entropy has a step of its own.
	s.agree("settings", "set", "scrub_every", "0")
	s.agree("settings", "set", "anti_entropy_every", "0")
	s.createAccounts()
	for _, a := range apps {
		s.newPlace(a.feature)
	}
	s.ctl("put", usersBucket, kept, "prices")
	s.connect()
	s.connectOtherClients()
}

// proxiedMember returns a member that keeps its ports, and advertises the proxy's.
func (s *side) proxiedMember(name string, environment proctest.Option) *proctest.Process {
	host := proctest.RandomHost()
	listener, err := net.Listen("tcp", net.JoinHostPort(host, "0"))
	s.must(err)
	at, err := process.FreeAddresses(host, 4)
	s.must(err)
	var serving sync.WaitGroup
	serving.Go(func() { s.proxy.serve(listener, at[0]) })
	s.t.Cleanup(func() {
		_ = listener.Close()
		serving.Wait()
	})
	return proctest.New(s.t, name, s.t.TempDir(),
		proctest.Program(s.release.program("shop")), proctest.Host(host), proctest.TLS(s.ca), environment,
		proctest.Args("--memory", "512MiB", "--advertise", listener.Addr().String()),
		proctest.Args("--listen", at[0], "--gossip", at[1], "--http", at[2], "--redis", at[3]))
}

// entry returns the member that the clients of HTTP and Redis use.
func (s *side) entry() *proctest.Process { return s.Members[0] }

// connectOtherClients replaces the clients of HTTP and Redis.
func (s *side) connectOtherClients() {
	asApp, err := s.login(appUser)
	s.must(err)
	asClerk, err := s.login(clerk)
	s.must(err)
	s.web = &http.Client{Transport: &http.Transport{TLSClientConfig: asApp, MaxIdleConnsPerHost: clients}}
	s.neighbour = &http.Client{Transport: &http.Transport{TLSClientConfig: asClerk}}
	s.redis = nil
	for range burstClients {
		conn, err := tls.Dial("tcp", s.entry().At.Redis, asApp)
		s.must(err)
		s.t.Cleanup(func() { _ = conn.Close() })
		c := redisConn{conn, resp.NewReader(conn)}
		wait.Limits{Attempt: proctest.Within}.For(s.t, "the Redis port to take writes", func(ctx context.Context) error { return c.pipeline(ctx, "set first 1")[0] })
		s.redis = append(s.redis, c)
	}
}

// redisConn is a connection to the Redis port.
type redisConn struct {
	net.Conn
	replies *resp.Reader
}

// pipeline sends commands in one write, and returns the error of each.
func (c redisConn) pipeline(ctx context.Context, lines ...string) []error {
	var commands [][]string
	for _, line := range lines {
		commands = append(commands, strings.Fields(line))
	}
	deadline, _ := ctx.Deadline()
	_ = c.SetDeadline(deadline) // on a closed connection, the exchange fails too
	replies, err := resp.Exchange(c, c.replies, commands)
	errs := make([]error, len(replies))
	for i, reply := range replies {
		errs[i] = err
		if reply.IsError() {
			errs[i] = fmt.Errorf("%s: %s", commands[i][0], reply.Text)
		}
	}
	return errs
}
