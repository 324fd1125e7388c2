package redisdb

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"regexp"
	"strings"

	"github.com/cespare/xxhash/v2"
)

// FirstWithOneTag is the lowest Redis database number in which hash tags are ignored. In this and
// all higher databases, all keys share one tag.
const FirstWithOneTag = 16

const tagBytesMax = 200

// Tag returns the hash tag of the named Redis key, as Redis Cluster defines it: the text between
// the first braces, or else the whole name. It returns "" if db is FirstWithOneTag or higher.
func Tag(db int, name string) string {
	if db >= FirstWithOneTag {
		return ""
	}
	_, rest, _ := strings.Cut(name, "{")
	if tag, _, isClosed := strings.Cut(rest, "}"); isClosed && tag != "" {
		return tag
	}
	return name
}

// AppendKeyset appends to buf the ringd key that stores all Redis keys with the given hash tag.
func AppendKeyset(buf []byte, tag string) []byte {
	buf = AppendHash(buf, uint32(xxhash.Sum64String(tag)))
	if len(tag) <= tagBytesMax {
		return append(append(buf, ':'), tag...)
	}
	digest := sha256.Sum256([]byte(tag))
	return hex.AppendEncode(append(buf, '#'), digest[:])
}

// IsKeyset reports whether AppendKeyset may have made a name.
func IsKeyset(name string) bool {
	_, hasTag := TagIn(name)
	return hasTag || keysetOfLongTag.MatchString(name)
}

var keysetOfLongTag = regexp.MustCompile(`^[0-9a-f]{8}#[0-9a-f]{64}$`)

// TagIn returns the hash tag in a name that AppendKeyset has made. It reports false for a long tag, of
// which the name has only a digest, and for any other name.
func TagIn(keyset string) (tag string, ok bool) {
	_, tag, _ = strings.Cut(keyset, ":")
	return tag, string(AppendKeyset(nil, tag)) == keyset
}

// AppendHash appends to buf the common prefix of the ringd keys whose Redis hash tags have the
// given hash.
func AppendHash(buf []byte, hash uint32) []byte {
	return hex.AppendEncode(buf, binary.BigEndian.AppendUint32(make([]byte, 0, 4), hash))
}
