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
