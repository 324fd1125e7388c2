package keyset

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/format/redisdb"
	"github.com/ringd/ringd/replica"
)

// An ID names a keyset: the Redis keys that are stored together in one ringd key.
type ID struct {
	DB int
	// Name is the ringd key under which the keyset is stored, in the form "<hex hash of tag>:<tag>". The
	// hash determines the order of SCAN. For a long hash tag, the form is "<hex hash of tag>#<digest of
	// tag>".
	Name string
}

const hashDigits = 8

// TagOf returns the hash tag of key, which determines its keyset. See redisdb.Tag.
func TagOf(key command.Key) string { return redisdb.Tag(key.DB, key.Name) }

// Of returns the ID of the keyset that key belongs to.
func Of(key command.Key) ID { return ID{key.DB, string(appendName(make([]byte, 0, 128), key))} }

// Key returns the ringd key that stores the keyset.
func (id ID) Key() replica.Key {
	return replica.Key{Type: state.RedisType, Bucket: redisdb.Bucket(id.DB), Key: id.Name}
}

// At returns the ID of the keyset stored under k. It is the inverse of ID.Key.
func At(k replica.Key) ID {
	db, _ := redisdb.Of(k.Bucket)
	return ID{db, k.Key}
}

// Has reports whether a key belongs to the keyset.
func (id ID) Has(key command.Key) bool {
	return key.DB == id.DB && string(appendName(make([]byte, 0, 128), key)) == id.Name
}

// FitsInSomeDatabase reports whether a Redis key with the given name could belong to this keyset,
// ignoring id.DB. It checks both ordinary databases and databases whose keys all share one hash
// tag.
func (id ID) FitsInSomeDatabase(name string) bool {
	return Of(command.Key{Name: name}).Name == id.Name || Of(command.Key{DB: command.FirstWithOneTag}).Name == id.Name
}

// Compare orders IDs by database, and then by name.
func (id ID) Compare(other ID) int {
	return cmp.Or(cmp.Compare(id.DB, other.DB), strings.Compare(id.Name, other.Name))
}

func appendName(buf []byte, key command.Key) []byte { return redisdb.AppendKeyset(buf, TagOf(key)) }

// NamesFrom returns the prefix of all keyset names with the given tag hash, for use as the lower
// bound of a listing.
func NamesFrom(hash uint32) string { return string(redisdb.AppendHash(nil, hash)) }

// HashIn parses the tag hash at the start of a keyset name (ID.Name). It reports false if name is
// not a valid keyset name.
func HashIn(name string) (uint32, bool) {
	if len(name) <= hashDigits {
		return 0, false
	}
	if name[hashDigits] != ':' && name[hashDigits] != '#' {
		return 0, false
	}
	hash, err := strconv.ParseUint(name[:hashDigits], 16, 32)
	return uint32(hash), err == nil && strings.HasPrefix(name, NamesFrom(uint32(hash)))
}
