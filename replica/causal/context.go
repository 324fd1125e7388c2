package causal

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
)

// ErrForeignContext says that a context comes from another key or from another cluster.
var ErrForeignContext = errors.New("the context was not issued for this key by this cluster")

// ContextKey authenticates the contexts of one cluster. The zero value is not a valid key.
type ContextKey struct {
	// inner and outer are the two blocks that HMAC derives from a key (RFC 2104, section 2). The
	// authentication code of a text is SHA-256(outer + SHA-256(inner + text)).
	inner, outer [sha256.BlockSize]byte
}

// NewContextKey derives the key from a secret that all members share.
func NewContextKey(clusterSecret []byte) ContextKey {
	derived := hmac.New(sha256.New, clusterSecret)
	derived.Write([]byte("ringd context v1"))
	var k ContextKey
	derived.Sum(k.inner[:0])
	k.outer = k.inner
	for i := range k.inner {
		k.inner[i] ^= 0x36
		k.outer[i] ^= 0x5c
	}
	return k
}

// Context is the causal context that a client carries: the writes of a key that the client has read
// or made. It differs from Object.Context, which is the version vector of a stored object.
type Context struct {
	// Seen is the version vector of this key's writes that the client has read. Don't confuse it
	// with a vnode's "seen vector", which covers all writes that the vnode has merged.
	Seen Vector
	// Own lists the client's own writes that can't be added to Seen. For example, if the client
	// wrote the dot A:5 without reading the sibling A:4, then A:5 in Seen would cover A:4 too. So
	// an entry of Own stands for exactly one dot. For several dots of the same actor, see own.go.
	// A shortened context also lists the siblings that the client has read (see Shortened).
	Own Vector
	// Absent says that the client's read found no value: the values that Seen covers were deleted, or had expired.
	Absent bool
}

// OwnMax limits Context.Own, the list of a client's own writes that its next write must replace.
// The list grows by one for each coordinator that had not merged the client's previous write, and
// for each consecutive write that no majority acknowledged. If the list is full, one dot is
// dropped, and that write may remain as a sibling. The limit does not apply to [Context.Shortened].
const OwnMax = 8

// Empty reports whether c covers nothing.
func (c Context) Empty() bool { return len(c.Seen) == 0 && len(c.Own) == 0 }

// Covers reports whether the client has seen the write with the dot d.
func (c Context) Covers(d Dot) bool { return c.Seen.Covers(d) || c.lists(d) || c.lists(alias(d)) }

// Dots returns a vector that covers everything that c covers, and perhaps more.
func (c Context) Dots() Vector {
	all := c.Seen
	for _, d := range c.ownDots() {
		all = all.With(d)
	}
	return all
}

// Wrote returns the context that a client gets for a write. The client sent the write with the
// context c. The write has the given dot and request id, and resulted in the object o.
//
// The returned context must not cover a value that is unknown to the client. If o has no such
// value, it covers all of o. Otherwise it covers c and the client's own siblings: the write itself,
// other attempts of the same request, and siblings with the same content.
func (c Context) Wrote(o Object, dot Dot, request RequestID) Context {
	written := slices.IndexFunc(o.Siblings, func(s Sibling) bool { return s.Dot == dot })
	mine := func(s Sibling) bool {
		isSameRequest := request != RequestID{} && s.Request == request
		if s.Dot == dot || isSameRequest {
			return true
		}
		return written >= 0 && s.Equals(&o.Siblings[written])
	}
	if !slices.ContainsFunc(o.Siblings, func(s Sibling) bool { return !s.Tombstone && !mine(s) && !c.Covers(s.Dot) }) {
		return c.Read(o)
	}
	out := Context{Seen: c.Seen}
	for _, s := range o.Siblings {
		if mine(s) && !out.Covers(s.Dot) {
			out.Own = out.Own.With(s.Dot)
		}
	}
	for _, d := range c.ownDots() {
		if len(out.Own) < OwnMax && !o.Context.Covers(d) && out.Own.Get(d.Actor) == 0 {
			out.Own = out.Own.With(d)
		}
	}
	return out
}

// Read returns the context for a client that had the context c and has now read o. It still lists
// the client's own writes that o has not merged, so that the client's next write replaces them on
// the replicas that do have them.
func (c Context) Read(o Object) Context { return Context{Seen: o.Context}.WithOwnOf(c) }

// Format versions of sealed contexts. Version 1 is used if Context.Own is empty and Context.Absent
// is false. Context.Absent is encoded as version 2 with an empty Own list, so that releases without
// that field can still decode the context. Version 3 is version 2 with both Context.Absent and an
// Own list. Only a shortened context has both.
const (
	seenOnly     = 1
	seenAndOwn   = 2
	absentAndOwn = 3
	macBytes     = 16
	sealedAtMost = 2 + 2*10 // the most bytes besides the vector entries and the MAC
)

// Seal encodes c for a client to carry. The encoding has the version, the vectors, and the first 16
// bytes of an HMAC-SHA-256 over the vectors and the key that c belongs to.
//
// The HMAC binds a context to its key, because an actor uses one counter for all keys. With another
// key, the context would cover writes that the client has never seen.
func Seal(k ContextKey, bucketType, bucket, key string, c Context) []byte {
	out := make([]byte, 0, sealedAtMost+18*(len(c.Seen)+len(c.Own))+sha256.Size)
	if len(c.Own) == 0 && !c.Absent {
		out = AppendVector(append(out, seenOnly), c.Seen)
	} else {
		version := byte(seenAndOwn)
		if c.Absent && len(c.Own) > 0 {
			version = absentAndOwn
		}
		own := AppendVector(nil, c.Own)
		out = binary.AppendUvarint(append(out, version), uint64(len(own)))
		out = AppendVector(append(out, own...), c.Seen)
	}
	return k.appendMAC(out, bucketType, bucket, key, out)
}

// Open decodes a context that Seal encoded for this key. Empty bytes are the empty context. The error is
// ErrForeignContext, ErrMalformed or ErrVersion.
func Open(k ContextKey, bucketType, bucket, key string, sealed []byte) (Context, error) {
	if len(sealed) == 0 {
		return Context{}, nil
	}
	if len(sealed) < 1+1+macBytes {
		return Context{}, fmt.Errorf("decoding context: too short (%d bytes): %w", len(sealed), ErrMalformed)
	}
	if sealed[0] < seenOnly || sealed[0] > absentAndOwn {
		return Context{}, fmt.Errorf("decoding context with version %d: %w", sealed[0], ErrVersion)
	}
	body, tag := sealed[:len(sealed)-macBytes], sealed[len(sealed)-macBytes:]
	var space [macBytes]byte
	if !hmac.Equal(k.appendMAC(space[:0], bucketType, bucket, key, body), tag) {
		return Context{}, ErrForeignContext
	}
	var c Context
	var err error
	rest := body[1:]
	if sealed[0] != seenOnly {
		n, read := binary.Uvarint(rest)
		if read <= 0 || n > uint64(len(rest)-read) {
			return Context{}, fmt.Errorf("decoding context: invalid length %d of the client's own dots: %w",
				n, ErrMalformed)
		}
		c.Own, err = DecodeVector(rest[read : read+int(n)])
		if err != nil {
			return Context{}, err
		}
		rest = rest[read+int(n):]
		c.Absent = len(c.Own) == 0 || sealed[0] == absentAndOwn
	}
	c.Seen, err = DecodeVector(rest)
	if err != nil {
		return Context{}, err
	}
	return c, nil
}

// appendMAC appends the authentication code over bucketType, bucket, key and body. Each of the
// first three is preceded by its length. It computes the same as crypto/hmac, which needs eight
// allocations for such a short text.
func (k *ContextKey) appendMAC(dst []byte, bucketType, bucket, key string, body []byte) []byte {
	var space [512]byte
	text := append(space[:0], k.inner[:]...)
	for _, part := range [...]string{bucketType, bucket, key} {
		text = binary.AppendUvarint(text, uint64(len(part)))
		text = append(text, part...)
	}
	sum := sha256.Sum256(append(text, body...))
	text = append(append(space[:0], k.outer[:]...), sum[:]...)
	sum = sha256.Sum256(text)
	return append(dst, sum[:macBytes]...)
}
