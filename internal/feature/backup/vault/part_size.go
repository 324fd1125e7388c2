package vault

// A manifest lists every part of its backup, and a member holds the manifests in memory. So parts grow
// with the data: 50 TB are 190,000 parts instead of three million. Readers download ranges, and don't
// depend on the size.
const (
	// partBytesMin is the size of the parts of a small backup.
	partBytesMin = 16 << 20
	// partBytesMax bounds an upload, and what one damaged object loses.
	partBytesMax = 256 << 20
	// partShare makes a part 1/partShare of its writer's data, so parts grow from 32 GiB on.
	partShare = 2048
	// partMemoryShare limits a part to 1/partMemoryShare of a member's memory, because its writer
	// buffers it.
	partMemoryShare = 16
)

// partBytesFor returns the size of the parts for a writer with so much data, and so much memory. The
// memory is 0 if it is unknown.
func partBytesFor(dataBytes, memoryBytes int64) int64 {
	size := min(dataBytes/partShare, partBytesMax)
	if memoryBytes > 0 {
		size = min(size, memoryBytes/partMemoryShare)
	}
	return max(size, partBytesMin)
}

// nextPartBytes returns the size of the next part of a backup in streamFormat. Its writer doesn't know
// how much will follow, and goes by the parts that it has stored. The size grows in steps of partBytesMin,
// because each new size needs a new buffer.
func (v *Vault) nextPartBytes(draft *Manifest) int64 {
	if draft.Size() < v.partBytes*partShare {
		return v.partBytes
	}
	size := partBytesFor(draft.Size(), v.memoryBytes)
	return max(v.partBytes, size-size%partBytesMin)
}
