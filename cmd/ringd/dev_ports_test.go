package main

import (
	"net"
	"strings"
	"testing"
)

// The test starts no member, because it can't reserve the neighbours of a port.
func TestDevAvoidsATakenRedisPort(t *testing.T) {
	t.Parallel()
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	site := devSite{devConfig: devConfig{sites: 1, nodes: 1, basePort: taken.Addr().(*net.TCPAddr).Port - 3}}
	var log strings.Builder
	m := site.newChild(0)
	m.logs, m.sentinel = &lineWriter{to: &log}, "127.0.0.2:0"
	const want = "--redis 127.0.0.1:0 --redis-sentinel 127.0.0.2:0"
	if got := strings.Join(m.redisArgs(), " "); got != want {
		t.Errorf("the flags are %q, want %q", got, want)
	}
	for _, words := range []string{taken.Addr().String(), "another port"} {
		if !strings.Contains(log.String(), words) {
			t.Errorf("the log lacks %q: %s", words, &log)
		}
	}
}
