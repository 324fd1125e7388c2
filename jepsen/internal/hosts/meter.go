package hosts

import (
	"fmt"
	"strings"
)

// Meter counts the bytes of the packets between hosts, with their IP and TCP headers. It ends with its network.
type Meter struct {
	n     *Network
	table string
}

// Meter begins to count what the pairs send, even if a fault then drops it.
func (n *Network) Meter(pairs []Pair) (*Meter, error) {
	n.mu.Lock()
	n.mu.tables++
	m := &Meter{n: n, table: fmt.Sprintf("meter%d", n.mu.tables)}
	n.mu.Unlock()
	var ways []string
	for _, p := range pairs {
		ways = append(ways, p.From.IP+" . "+p.To.IP)
	}
	return m, n.nft(fmt.Sprintf(`
table bridge %s {
	chain prerouting {
		type filter hook prerouting priority 0; policy accept;
		ip saddr . ip daddr { %s } counter
	}
}
`, m.table, strings.Join(ways, ", ")))
}

// Bytes returns the count.
func (m *Meter) Bytes() (n int64, err error) {
	rules, err := output("", "ip", "netns", "exec", m.n.sw, "nft", "list", "table", "bridge", m.table)
	if err != nil {
		return 0, err
	}
	_, count, _ := strings.Cut(rules, " bytes ")
	_, err = fmt.Sscan(count, &n)
	return n, err
}
