package client

// BytesInFlight returns the bytes that count against Config.InFlightBytesMax or belong to batch calls, summed over
// all members.
func (c *Client) BytesInFlight() (n int) {
	for _, e := range c.topology.current.Load().members {
		e.mu.Lock()
		n += e.inFlightLocked()
		e.mu.Unlock()
	}
	return n
}

// UseUnaryCalls makes the client send each request in a call of its own, as it does to an embedded member.
func (c *Client) UseUnaryCalls() {
	for _, e := range c.topology.current.Load().members {
		e.mu.Lock()
		e.mu.unary = true
		e.mu.Unlock()
	}
}
