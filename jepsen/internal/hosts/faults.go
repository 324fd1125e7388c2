package hosts

import (
	"fmt"
	"slices"
	"strings"
)

// Pair is the direction from one host to another.
type Pair struct{ From, To *Host }

// Between returns both directions between each host of one group and each host of the other.
func Between(one, other []*Host) []Pair {
	return append(OneWay(one, other), OneWay(other, one)...)
}

// OneWay returns the directions from each host of one group to each host of the other.
func OneWay(from, to []*Host) []Pair {
	var pairs []Pair
	for _, a := range from {
		for _, b := range to {
			if a != b {
				pairs = append(pairs, Pair{From: a, To: b})
			}
		}
	}
	return pairs
}

// Fault is something that the switch does to packets. Several may be active. A packet is lost if one
// of them drops it.
type Fault struct {
	table string
	pairs []Pair
	n     *Network
}

// Cut drops all packets of the pairs, also those of open connections. The hosts are not told, they
// just hear nothing.
func (n *Network) Cut(pairs []Pair) (*Fault, error) { return n.drop(pairs, "") }

// Lose drops a percentage of the pairs' packets.
func (n *Network) Lose(pairs []Pair, percent int) (*Fault, error) {
	return n.drop(pairs, fmt.Sprintf("numgen random mod 100 < %d", percent))
}

// drop makes a table of nft rules for the fault, so that it begins and ends at the same moment for all
// pairs. Packets of a slow link are sent by the switch itself, with a mark, so they need a rule of
// their own.
func (n *Network) drop(pairs []Pair, which string) (*Fault, error) {
	n.mu.Lock()
	n.mu.tables++
	f := &Fault{table: fmt.Sprintf("fault%d", n.mu.tables), pairs: pairs, n: n}
	n.mu.active = append(n.mu.active, f)
	for _, p := range pairs {
		p.From.hits++
		p.To.hits++
	}
	n.mu.Unlock()
	ports, marks := "", ""
	if len(pairs) > 0 {
		var byPort, byMark []string
		for _, p := range pairs {
			byPort = append(byPort, fmt.Sprintf("%q . %q", p.From.port, p.To.port))
			byMark = append(byMark, fmt.Sprintf("%d . %q", p.From.mark, p.To.port))
		}
		ports = "elements = { " + strings.Join(byPort, ", ") + " }"
		marks = "elements = { " + strings.Join(byMark, ", ") + " }"
	}
	err := n.nft(fmt.Sprintf(`
table bridge %[1]s {
	set pairs { type ifname . ifname; %[2]s; }
	chain forward {
		type filter hook forward priority 0; policy accept;
		iifname . oifname @pairs %[4]s drop
	}
	set marks { type mark . ifname; %[3]s; }
	chain output {
		type filter hook output priority 0; policy accept;
		meta mark . oifname @marks %[4]s drop
	}
}
`, f.table, ports, marks, which))
	if err != nil {
		f.forget()
		return nil, err
	}
	return f, nil
}

// Heal ends the fault. It must not be called twice.
func (f *Fault) Heal() error {
	defer f.forget()
	return f.n.nft("delete table bridge " + f.table)
}

func (f *Fault) forget() {
	f.n.mu.Lock()
	defer f.n.mu.Unlock()
	f.n.mu.active = slices.DeleteFunc(f.n.mu.active, func(other *Fault) bool { return other == f })
}

// Watch returns a function that reports whether a fault has dropped packets from or to h at any time
// since the call of Watch.
func (n *Network) Watch(h *Host) (wasHit func() bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	hits := h.hits
	isHit := slices.ContainsFunc(n.mu.active, func(f *Fault) bool {
		return slices.ContainsFunc(f.pairs, func(p Pair) bool { return p.From == h || p.To == h })
	})
	return func() bool {
		n.mu.Lock()
		defer n.mu.Unlock()
		return isHit || h.hits != hits
	}
}

// nft runs a script in the switch's namespace.
func (n *Network) nft(script string) error {
	return run(script, "ip", "netns", "exec", n.sw, "nft", "-f", "-")
}
