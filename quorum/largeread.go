package quorum

import "time"

// largeReadRate is how many bytes per second an owner reads and sends at least, however busy it is.
const largeReadRate = 8 << 20

// ForLargeRead returns the view for reading a key again, after a read with v ended because the key's values have
// so many bytes (Result.Unread).
func (v View) ForLargeRead(bytes int) View {
	v.ReadBytesMax = 0
	// A second owner that reads the whole key, too, would make all large reads slower.
	v.HedgeAfter = 0
	v.ReadAfter += time.Duration(bytes) * (time.Second / largeReadRate)
	return v
}
