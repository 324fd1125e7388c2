// Package feedpage defines how the size limit of a change feed's page, replica.Changes.BytesMax,
// also limits the number of its keys. Owners of releases before 0.7 apply only KeysMax.
package feedpage

// KeysMax bounds the keys in any page, because the member that serves the feed reads a page's keys
// concurrently.
const KeysMax = 64

// bytesPerKey is the part of the size limit that each key takes, however small its value is.
const bytesPerKey = 1 << 10

// Keys returns how many keys a page with the given size limit may have. A limit of 0 means none.
func Keys(bytesMax int) int {
	if bytesMax <= 0 {
		return KeysMax
	}
	return min(max(bytesMax/bytesPerKey, 1), KeysMax)
}

// BytesMax lowers a size limit, if necessary, so that the page has at most the given number of keys.
func BytesMax(bytesMax, keys int) int {
	if keys >= KeysMax {
		return bytesMax
	}
	return min(bytesMax, keys*bytesPerKey)
}
