package request

// Load describes the limits that a Core applies besides admission.
type Load struct {
	// WriteBytes is the size of the writes in flight, and WriteBytesMax its limit.
	WriteBytes, WriteBytesMax int64
	// The counts of requests that were refused: because of WriteBytesMax, because their stream had
	// too many requests in flight, and because their client was too slow to read its responses.
	RefusedWriteBytes, RefusedStreamFull, RefusedSlowReader uint64
}

// Load returns the current load. The counts begin when c is made.
func (c *Core) Load() Load {
	return Load{
		WriteBytes:        c.writing.limit.Used(),
		WriteBytesMax:     c.writing.limit.Most(),
		RefusedWriteBytes: c.writing.refused.Load(),
		RefusedStreamFull: c.streamsFull.Load(),
		RefusedSlowReader: c.slowReaders.Load(),
	}
}

// CountStreamFull counts a request that a front end has refused because its stream has too many in flight.
func (c *Core) CountStreamFull() { c.streamsFull.Add(1) }

// CountSlowReader counts a request that a front end has refused because its client is too slow to read its responses.
func (c *Core) CountSlowReader() { c.slowReaders.Add(1) }
