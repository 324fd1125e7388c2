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
	mustSay(t, strings.Join(m.redisArgs(), " "), "--redis 127.0.0.1:0 --redis-sentinel 127.0.0.2:0")
	mustSay(t, log.String(), taken.Addr().String(), "another port")
}
