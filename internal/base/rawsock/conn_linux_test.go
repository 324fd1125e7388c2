package rawsock

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"time"
)

func pair(t *testing.T) (a, b *rawConn) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	dialed, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	accepted, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { dialed.Close(); accepted.Close() })
	return Wrap(dialed).(*rawConn), Wrap(accepted).(*rawConn)
}

// More bytes than the sockets hold arrive whole, and a half-closed connection still carries the answer.
func TestLargeWriteAndHalfClose(t *testing.T) {
	a, b := pair(t)
	sent := make([]byte, 8<<20)
	for i := range sent {
		sent[i] = byte(i / 1001)
	}
	go func() {
		got, err := io.ReadAll(b)
		if err == nil && bytes.Equal(got, sent) {
			b.Write([]byte("whole"))
		}
		b.Close()
	}()
	if n, err := a.Write(sent); n != len(sent) || errors.Join(err, a.CloseWrite()) != nil {
		t.Fatalf("wrote %d: %v", n, err)
	}
	if got, err := io.ReadAll(a); string(got) != "whole" || err != nil {
		t.Errorf("read %q: %v", got, err)
	}
}

func wantError(t *testing.T, err error, op string, cause error) {
	t.Helper()
	if e, ok := err.(*net.OpError); !ok || e.Op != op || !errors.Is(err, cause) || e.Timeout() != (cause == os.ErrDeadlineExceeded) {
		t.Errorf("got %v, want %s: %v", err, op, cause)
	}
}

func TestErrorsAreThoseOfPackageNet(t *testing.T) {
	a, b := pair(t)
	p := make([]byte, 16<<20)
	if err := errors.Join(Bound(a, 64<<10, time.Minute), a.SetDeadline(time.Now().Add(20*time.Millisecond))); err != nil {
		t.Fatal(err)
	}
	written, err := a.Write(p)
	wantError(t, err, "write", os.ErrDeadlineExceeded)
	if written > 1<<20 {
		t.Errorf("%d bytes were taken for a side that does not read", written)
	}
	_, err = a.Read(p)
	wantError(t, err, "read", os.ErrDeadlineExceeded)
	if _, err := io.ReadFull(b, p[:written]); err != nil {
		t.Fatal(err)
	}

	closed := make(chan error)
	go func() { _, err := b.Read(p[:1]); closed <- err }()
	b.SetLinger(0)
	b.Close()
	wantError(t, <-closed, "read", net.ErrClosed)

	a.SetDeadline(time.Time{})
	_, err = a.Read(p)
	wantError(t, err, "read", syscall.ECONNRESET)
	_, err = a.Write(p)
	wantError(t, err, "write", syscall.EPIPE)
}

// countingPool counts the buffers that were not given back.
type countingPool struct{ out int }

func (p *countingPool) Get(size int) *[]byte { p.out++; return new(make([]byte, size)) }
func (p *countingPool) Put(*[]byte)          { p.out-- }

func TestReadOnReadyKeepsOnlyBuffersWithBytes(t *testing.T) {
	a, b := pair(t)
	var pool countingPool
	b.SetReadDeadline(time.Now().Add(5 * time.Millisecond))
	_, _, err := b.ReadOnReady(8, &pool)
	wantError(t, err, "read", os.ErrDeadlineExceeded)
	b.SetReadDeadline(time.Time{})
	a.Write([]byte("x"))
	a.Close()
	if buf, n, err := b.ReadOnReady(8, &pool); err != nil || string((*buf)[:n]) != "x" {
		t.Errorf("read %d bytes: %v", n, err)
	}
	if buf, _, err := b.ReadOnReady(8, &pool); buf != nil || err != io.EOF || pool.out != 1 {
		t.Errorf("at the end: %v, and %d buffers are out", err, pool.out)
	}
}

func TestNoAllocations(t *testing.T) {
	a, b := pair(t)
	p := make([]byte, 1)
	if n := testing.AllocsPerRun(100, func() { a.Write(p); b.Read(p) }); n > 0 {
		t.Errorf("%v allocations for a write and a read", n)
	}
}
