package member

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/testing/expect"
)

func TestRefusesAddresses(t *testing.T) {
	for says, change := range map[string]func(*Config){
		`--join "10.0.0.1": use host:port`:                                  func(c *Config) { c.Join = []string{"10.0.0.1"} },
		`--join "fd00::1": use host:port`:                                   func(c *Config) { c.Join = []string{"10.0.0.1:1", "fd00::1"} },
		`--join "a:http": port "http"`:                                      func(c *Config) { c.Join = []string{"a:http"} },
		`--join ":7600": other members can't dial a wildcard address`:       func(c *Config) { c.Join = []string{":7600"} },
		`--advertise "a": use host:port`:                                    func(c *Config) { c.Advertise = "a" },
		`--advertise "a:0": port "0"`:                                       func(c *Config) { c.Advertise = "a:0" },
		`--advertise "[::]:1": other members can't dial a wildcard address`: func(c *Config) { c.Advertise = "[::]:1" },
		`--bootstrap-wait is -1s`:                                           func(c *Config) { c.BootstrapWait = -time.Second },
	} {
		c := DefaultConfig()
		c.DataDir = "unused"
		change(&c)
		if err := c.Validate(); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("not %q: %v", says, err)
		}
	}
}

// The host in --advertise also applies to gossip, and to HTTP and Redis if they listen on all addresses.
func TestAdvertise(t *testing.T) {
	for _, c := range []struct{ advertise, listen, want string }{
		{"", "127.0.0.1", "{127.0.0.1:1  127.0.0.1:3 127.0.0.1:4 }"},
		{"127.0.0.2:9", "127.0.0.1", "{127.0.0.2:9 127.0.0.2 127.0.0.1:3 127.0.0.1:4 }"},
		{"127.0.0.2:9", "0.0.0.0", "{127.0.0.2:9 127.0.0.2 127.0.0.2:3 127.0.0.2:4 }"},
	} {
		config := Config{Advertise: c.advertise, Gossip: c.listen + ":2"}
		at, err := config.reachable(Endpoints{GRPC: c.listen + ":1", HTTP: c.listen + ":3", Redis: c.listen + ":4"})
		expect.NoError(t, err)
		at.Gossip, err = config.gossipHost(t.Context(), at)
		expect.NoError(t, err)
		expect.Equal(t, "addresses", fmt.Sprint(at), c.want)
	}
}

func TestLoopbackProblem(t *testing.T) {
	for _, c := range []struct{ listen, bound, advertised, join, says string }{
		{"127.0.0.1:1", "127.0.0.1:1", "127.0.0.1:1", "127.0.0.2:1", ""},
		{"localhost:1", "127.0.0.1:1", "localhost:2", "localhost:3", ""},
		{"0.0.0.0:1", "[::]:1", "h1:1", "192.0.2.1:1", ""},
		{"h1:1", "127.0.1.1:1", "127.0.1.1:1", "127.0.0.1:2", "the name in --listen h1:1 stands for the loopback address 127.0.1.1"},
		{"127.0.0.1:1", "127.0.0.1:1", "192.0.2.1:1", "127.0.0.1:2", "--advertise is 192.0.2.1:1, but"},
		{"127.0.0.1:1", "127.0.0.1:1", "127.0.0.1:1", "192.0.2.1:1", "--join names other hosts"},
	} {
		config := Config{Listen: c.listen, Join: []string{c.join}}
		if got := config.loopbackProblem(t.Context(), c.bound, c.advertised); !strings.HasPrefix(got, c.says) || (c.says == "") != (got == "") {
			t.Errorf("%+v: %q", c, got)
		}
	}
}
