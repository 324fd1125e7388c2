package member

import (
	"encoding/base64"
	"strings"
	"testing"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/peer/wire"
	"github.com/ringd/ringd/internal/testing/expect"
)

// Validate accepts each setting up to its limit, and names the setting beyond it.
func TestValidate(t *testing.T) {
	long := strings.Repeat("x", NameBytesMax)
	secret := func(n int) string { return base64.StdEncoding.EncodeToString(make([]byte, n)) }
	for words, changes := range map[string][]func(*Config){
		"": {
			func(c *Config) { c.BootstrapExpect, c.Replicas = 1, 1 },
			func(c *Config) { c.Name, c.Zone, c.ClientsMax, c.BootstrapWait, c.DrainWithin = long, long, 1, 0, 0 },
			func(c *Config) { c.GossipKey, c.WireMax, c.Listen = secret(16), wire.VersionMin, "localhost:65533" },
			func(c *Config) { c.GossipKey, c.Role, c.Listen = secret(24), state.RoleGateway, "[::1]:1" },
			func(c *Config) { c.GossipKey, c.Insecure, c.Listen, c.Advertise = secret(32), true, ":1", "a:65535" },
		},
		"--data-dir":    {func(c *Config) { c.DataDir = "" }},
		"--name":        {func(c *Config) { c.Name = long + "x" }},
		"--zone":        {func(c *Config) { c.Zone = long + "x" }},
		"--weight":      {func(c *Config) { c.Weight = 0 }},
		"--clients-max": {func(c *Config) { c.ClientsMax = 0 }},
		"--wire-max":    {func(c *Config) { c.WireMax++ }, func(c *Config) { c.WireMax = wire.VersionMin - 1 }},
		"--role": {
			func(c *Config) { c.Role = "" },
			func(c *Config) { c.Role, c.Bootstrap = state.RoleGateway, true },
			func(c *Config) { c.Role, c.AutoCommit = state.RoleGateway, true },
		},
		"--bootstrap-expect": {
			func(c *Config) { c.BootstrapExpect = -1 },
			func(c *Config) { c.BootstrapExpect = 3 },
			func(c *Config) { c.BootstrapExpect, c.Join = 2, []string{"a:1"} },
			func(c *Config) { c.BootstrapExpect, c.Join, c.Bootstrap = 3, []string{"a:1"}, true },
		},
		"--drain-timeout": {func(c *Config) { c.Drain, c.DrainWithin = true, 0 }},
		"SweepEvery":      {func(c *Config) { c.SweepEvery = 0 }},
		"--partitions":    {func(c *Config) { c.Partitions = 9 }},
		"--replicas":      {func(c *Config) { c.Replicas = 0 }},
		"--gossip-key":    {func(c *Config) { c.GossipKey = "?" }, func(c *Config) { c.GossipKey = secret(17) }},
		"--listen":        {func(c *Config) { c.Listen = "localhost:65534" }, func(c *Config) { c.Listen = "localhost:-1" }},
		"--advertise":     {func(c *Config) { c.Advertise = "a:65536" }},
		"--insecure": {
			func(c *Config) { c.Listen, c.Gossip, c.HTTP = ":1", c.Listen, c.Listen },
			func(c *Config) { c.Gossip = "0.0.0.0:1" },
			func(c *Config) { c.HTTP = "10.0.0.1:1" },
			func(c *Config) { c.HTTP = "name:1" },
		},
	} {
		for _, change := range changes {
			c := DefaultConfig()
			c.DataDir = "unused"
			change(&c)
			if words == "" {
				expect.NoError(t, c.Validate())
			} else {
				expect.Says(t, c.Validate(), words)
			}
		}
	}
}

// Gossip and HTTP use the ports after that of Listen, or free ports if Listen does.
func TestDefaultAddresses(t *testing.T) {
	for listen, want := range map[string]string{"[::1]:10": "[::1]:11 [::1]:12", "[::1]:0": "[::1]:0 [::1]:0"} {
		c := DefaultConfig()
		c.DataDir, c.Listen = "unused", listen
		expect.NoError(t, c.Validate())
		expect.Equal(t, listen, c.Gossip+" "+c.HTTP, want)
	}
}
