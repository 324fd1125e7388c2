package batch

// A step makes several copies of each key that it touches, and all are garbage once the batch is durable. So the copies
// are cut from larger pieces of memory. No piece is used twice: the garbage collector frees it with its last key.

// pieceBytes is the size of a piece. It has room for about a hundred usual keys.
const pieceBytes = 4 << 10

// Copy returns a copy of a key, or of a value as short, that is cheaper than an allocation. The caller should not keep it for long, because it keeps
// other keys in memory.
func (b *Writer) Copy(key []byte) []byte {
	if len(key) > len(b.freeBytes) {
		b.freeBytes = make([]byte, max(pieceBytes, len(key)))
	}
	n := copy(b.freeBytes, key)
	copied := b.freeBytes[:n:n]
	b.freeBytes = b.freeBytes[n:]
	return copied
}

// stringOf is Copy for the keys of the Writer's maps.
func (b *Writer) stringOf(key []byte) string {
	if len(key) > b.texts.Cap()-b.texts.Len() {
		b.texts.Reset()
		b.texts.Grow(max(pieceBytes, len(key)))
	}
	from := b.texts.Len()
	b.texts.Write(key)
	return b.texts.String()[from:]
}
