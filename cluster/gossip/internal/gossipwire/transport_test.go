package gossipwire

import (
	"bytes"
	"compress/lzw"
	"encoding/binary"
	"io"
	"log"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/ringd/ringd/internal/testing/leaktest"
)

func TestMain(m *testing.M) { leaktest.Main(m) }

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

var key, otherKey = []byte("0123456789abcdef"), []byte("0123456789abcdef0123456789abcdef")

const label, labelHeader = "c", "\xf4\x01c"

type node struct {
	*memberlist.Memberlist
	name, addr string
	refused    chan error
}

// start returns a memberlist on loopback that sends nothing by itself.
func start(t *testing.T, name string, configure func(*memberlist.Config)) *node {
	m := memberlist.DefaultLANConfig()
	m.Name, m.Logger, m.ProbeTimeout, m.TCPTimeout = name, log.New(io.Discard, "", 0), time.Minute, time.Minute
	m.ProbeInterval, m.GossipInterval, m.PushPullInterval = 1000*time.Hour, 0, 0
	m.BindAddr, m.BindPort = "127.0.0.1", 0
	m.Transport = must(Listen(m))
	configure(m)
	list := must(memberlist.Create(m))
	t.Cleanup(func() { _ = list.Shutdown() })
	return &node{Memberlist: list, name: name, addr: list.LocalNode().Address()}
}

func wrapped(t *testing.T, keys ...[]byte) *node {
	refused := make(chan error, 16)
	n := start(t, "wrapped", func(m *memberlist.Config) {
		Wrap(m, Config{Label: label, Keys: func() Keyring { return keys }, Refused: func(_ net.Addr, err error) { refused <- err }})
	})
	n.refused = refused
	return n
}

// bare returns a memberlist that does its own encryption, as in earlier releases.
func bare(t *testing.T, key []byte) *node {
	return start(t, "bare", func(m *memberlist.Config) { m.Label, m.SecretKey = label, key })
}

func (n *node) refuses(t *testing.T, network, message, reason string) {
	t.Helper()
	conn := must(net.Dial(network, n.addr))
	defer conn.Close()
	must(io.WriteString(conn, labelHeader+message))
	n.hasRefused(t, reason)
}

func (n *node) hasRefused(t *testing.T, reason string) {
	t.Helper()
	select {
	case err := <-n.refused:
		if !strings.Contains(err.Error(), reason) {
			t.Errorf("refused with %q, want %q", err, reason)
		}
	case <-time.After(time.Minute):
		t.Fatalf("not refused, want %q", reason)
	}
}

func TestSpeaksLikeMemberlist(t *testing.T) {
	for _, keys := range []Keyring{{nil}, {nil, key}, {key, nil}, {key}, {otherKey, key}} {
		a, b := wrapped(t, keys...), bare(t, keys[0])
		for from, to := range map[*node]*node{a: b, b: a} {
			if _, err := from.Join([]string{to.addr}); err != nil {
				t.Errorf("keys %q, a stream from %s: %v", keys, from.name, err)
			}
			if _, err := from.Ping(to.name, net.UDPAddrFromAddrPort(netip.MustParseAddrPort(to.addr))); err != nil {
				t.Errorf("keys %q, a packet from %s: %v", keys, from.name, err)
			}
		}
	}
}

// In the middle of a rotation, each of two members sends with the other's second key.
func TestAcceptsEveryKey(t *testing.T) {
	for _, old := range [][]byte{nil, otherKey} {
		a, b := wrapped(t, old, key), wrapped(t, key, old)
		must(a.Join([]string{b.addr}))
		must(a.Ping(b.name, net.UDPAddrFromAddrPort(netip.MustParseAddrPort(b.addr))))
	}
}

func TestRefusesOtherKeys(t *testing.T) {
	for _, c := range []struct {
		own, other []byte
		want       error
	}{{key, otherKey, errOtherKey}, {nil, key, errOtherKey}, {key, nil, errNotEncrypted}} {
		n := wrapped(t, c.own)
		if _, err := bare(t, c.other).Join([]string{n.addr}); err == nil {
			t.Errorf("key %q was let in by key %q", c.other, c.own)
		}
		n.hasRefused(t, c.want.Error())
	}
	n := wrapped(t, key)
	n.refuses(t, "udp", "\x00\x80", errNotEncrypted.Error())
	sealed := must(Keyring{key}.seal([]byte("\x00\x80"), []byte(label)))
	sealed[0] = 0 // With this version, memberlist would cut 0x80 bytes of padding from the two.
	n.refuses(t, "udp", string(sealed), ErrKey.Error())
}

func compressed(message string) string {
	var b bytes.Buffer
	w := lzw.NewWriter(&b, lzw.LSB, 8)
	must(io.WriteString(w, message))
	must(0, w.Close())
	return string(binary.BigEndian.AppendUint32([]byte("\x09\x81\xa3Buf\xdb"), uint32(b.Len()))) + b.String()
}

func TestRefusesSizesBeforeTheyAreAllocated(t *testing.T) {
	n := wrapped(t, nil)
	for _, c := range []struct{ network, message, reason string }{
		{"tcp", "\x0a\x01\x00\x00\x00", "announces 16777216 bytes"},
		{"tcp", "\x09\x81\xa3Buf\xdb\xff\xff\xff\xff", "announces 4294967295 bytes"},
		{"tcp", compressed(strings.Repeat("a", streamBytesMax+1)), "when it is decompressed"},
		{"tcp", compressed("\x06\x81\xa5Nodes\xd2\x00\x10\x00\x00"), "announces 1048576 members"},
		{"tcp", compressed("\x06\x81\xa5Nodes\x02\x80"), "EOF"},
		{"tcp", compressed("\x06\x81\xacUserStateLen\xd2\x01\x00\x00\x00"), "16777216 further bytes"},
		{"tcp", compressed("\x08\x80"), "kind 8"},
		{"tcp", compressed(""), "empty"},
		{"udp", compressed(strings.Repeat("a", packetBytesMax+1)), "when it is decompressed"},
		{"udp", compressed(compressed("\x00\x80")), "kind 9"},
		{"udp", "\x07\x01\x00\x02\x07\x00", "kind 7"},
		{"udp", "\x00\x81\xa1x\xc9\xff\xff\xff\xff\x01", "begins with 0xc9"},
		{"udp", "\x04\x81\xa4Meta\xda\xff\xff", "EOF"},
	} {
		n.refuses(t, c.network, c.message, c.reason)
	}
}
