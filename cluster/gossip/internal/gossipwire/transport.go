package gossipwire

import (
	"bytes"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
)

// Config says which messages a member sends and accepts. Its functions are called from many goroutines.
type Config struct {
	// Label names the cluster. Messages with another label are refused.
	Label string
	// Keys returns the current keys.
	Keys func() Keyring
	// Admit is called with each incoming connection, and may close it at any time. Nil admits all.
	Admit func(net.Conn)
	// Refused is called for each message that is dropped instead of being passed to memberlist.
	Refused func(from net.Addr, reason error)
}

var errOtherLabel = errors.New("the message is not from this cluster")

// Wrap replaces m.Transport by a transport that applies c. The caller must leave m without a label
// and a key of its own.
func Wrap(m *memberlist.Config, c Config) {
	t := &transport{
		Transport: m.Transport, config: c, packets: make(chan *memberlist.Packet), streams: make(chan net.Conn),
		closing: make(chan struct{}), closed: make(chan struct{}),
	}
	t.running.Go(t.run)
	// Turn off memberlist's compression, which would allocate 64 KiB for every ping. TCP streams are
	// compressed by gossipConn instead.
	m.Transport = t
	m.EnableCompression = false
	m.UDPBufferSize -= 2 + len(c.Label) + sealBytes // A kind and a length precede the label.
}

type transport struct {
	memberlist.Transport
	config  Config
	packets chan *memberlist.Packet
	streams chan net.Conn
	// These channels are closed when Shutdown begins (t.closing) and when the underlying transport has
	// stopped (t.closed).
	closing, closed chan struct{}
	once            sync.Once
	running         sync.WaitGroup
}

// run passes incoming packets and connections to memberlist, until Shutdown.
func (t *transport) run() {
	for {
		select {
		case p := <-t.Transport.PacketCh():
			t.passPacket(p)
		case conn := <-t.Transport.StreamCh():
			t.passStream(conn)
		case <-t.closed:
			return
		}
	}
}

func (t *transport) passPacket(p *memberlist.Packet) {
	plain, err := t.openPacket(p.Buf)
	if err != nil {
		t.config.Refused(p.From, err)
		return
	}
	p.Buf = bytes.Clone(plain) // Otherwise each packet in memberlist's queues would keep a buffer of 64 KiB.
	select {
	case t.packets <- p:
	case <-t.closing:
	}
}

func (t *transport) passStream(conn net.Conn) {
	if t.config.Admit != nil {
		t.config.Admit(conn)
	}
	select {
	case t.streams <- &gossipConn{Conn: conn, config: &t.config, accepted: true}:
	case <-t.closing:
		_ = conn.Close()
	}
}

// openPacket returns the decrypted and checked content of a packet.
func (t *transport) openPacket(packet []byte) ([]byte, error) {
	packet, label, err := memberlist.RemoveLabelHeaderFromPacket(packet)
	if err != nil || label != t.config.Label {
		return nil, errOtherLabel
	}
	// The first byte can't tell whether the packet is encrypted, because sealVersion is also a valid
	// message kind. So try to decrypt it first.
	keys := t.config.Keys()
	plain, err := keys.open(packet, []byte(label))
	if err != nil {
		if !keys.acceptsPlain() {
			return nil, err
		}
		plain = packet
	}
	return plain, checkPacket(plain)
}

// WriteTo implements memberlist.Transport.
func (t *transport) WriteTo(packet []byte, addr string) (sent time.Time, err error) {
	if keys := t.config.Keys(); !keys.sendsPlain() {
		if packet, err = keys.seal(packet, []byte(t.config.Label)); err != nil {
			return sent, err
		}
	}
	if packet, err = memberlist.AddLabelHeaderToPacket(packet, t.config.Label); err != nil {
		return sent, err
	}
	return t.Transport.WriteTo(packet, addr)
}

// DialTimeout implements memberlist.Transport.
func (t *transport) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	conn, err := t.Transport.DialTimeout(addr, timeout)
	if err != nil {
		return nil, err
	}
	if err := memberlist.AddLabelHeaderToStream(conn, t.config.Label); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return &gossipConn{Conn: conn, config: &t.config}, nil
}

// PacketCh implements memberlist.Transport.
func (t *transport) PacketCh() <-chan *memberlist.Packet { return t.packets }

// StreamCh implements memberlist.Transport.
func (t *transport) StreamCh() <-chan net.Conn { return t.streams }

// Shutdown implements memberlist.Transport.
func (t *transport) Shutdown() (err error) {
	t.once.Do(func() {
		close(t.closing)
		err = t.Transport.Shutdown()
		close(t.closed)
		t.running.Wait()
	})
	return err
}
