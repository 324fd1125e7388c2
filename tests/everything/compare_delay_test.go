//go:build nightly

package everything

import (
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// delayProxy passes TCP connections on, and delays their bytes in both directions.
type delayProxy struct {
	delay atomic.Int64 // a time.Duration
}

// serve leads the connections of a listener to the target. It returns when the listener and all connections are closed.
func (p *delayProxy) serve(listener net.Listener, target string) {
	var running sync.WaitGroup
	defer running.Wait()
	for {
		in, err := listener.Accept()
		if err != nil {
			return
		}
		out, err := net.Dial("tcp", target)
		if err != nil {
			_ = in.Close()
			continue
		}
		running.Go(func() { p.copy(out, in) })
		running.Go(func() { p.copy(in, out) })
	}
}

// copy passes on what it reads, and then closes the receiver's connection.
func (p *delayProxy) copy(to, from net.Conn) {
	type chunk struct {
		bytes []byte
		due   time.Time
	}
	const chunksMax = 1024 // more than members send within one delay
	inFlight := make(chan chunk, chunksMax)
	go func() {
		defer close(inFlight)
		buffer := make([]byte, 64<<10)
		for {
			n, err := from.Read(buffer)
			if err != nil {
				return
			}
			inFlight <- chunk{slices.Clone(buffer[:n]), time.Now().Add(time.Duration(p.delay.Load()))}
		}
	}()
	for c := range inFlight {
		time.Sleep(time.Until(c.due))
		_, _ = to.Write(c.bytes) // the other direction notices a broken connection
	}
	_ = to.Close()
}
