package api

// Load describes the limits that a KV applies besides admission.
type Load struct {
	// WriteBytes is the size of the writes under way, and WriteBytesMax its limit.
	WriteBytes, WriteBytesMax int64
	// The counts of requests that were refused: because of WriteBytesMax, because their stream had too many requests
	// under way, and because their client did not take its answers.
	RefusedWriteBytes, RefusedStreamFull, RefusedSlowReader uint64
}

// Load returns the present load. The counts begin when s is made.
func (s *KV) Load() Load {
	return Load{
		WriteBytes: s.writing.reserved.Load(), WriteBytesMax: s.writing.most,
		RefusedWriteBytes: s.writing.refused.Load(), RefusedStreamFull: s.streamsFull.Load(), RefusedSlowReader: s.slowReaders.Load(),
	}
}
