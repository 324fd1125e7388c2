package storage

import "github.com/ringd/ringd/internal/base/sortkey"

// AppendTermKey appends the key of an entry of a secondary index. Its name consists of a term and
// an object's key. The entry has no value.
func AppendTermKey(dst []byte, partition uint32, bucketType, index, bucket, name []byte) []byte {
	return append(appendParts(appendHead(dst, spaceTerms, partition), bucketType, index, bucket), name...)
}

// TermsRange returns a range of a partition's secondary indexes. The optional arguments narrow it
// to a bucket type, one of its indexes, and a bucket.
func TermsRange(partition uint32, within ...string) (lower, upper []byte) {
	lower = appendHead(nil, spaceTerms, partition)
	for _, part := range within {
		lower = sortkey.Append(lower, []byte(part))
	}
	return lower, prefixEnd(lower)
}

// MemberIndexRange returns the range of the member-wide indexes. The optional arguments narrow it to
// the entries of a bucket type, of one of its indexes, and of a bucket.
func MemberIndexRange(within ...string) Range {
	lower := AppendMemberIndexPrefix(nil, within...)
	return Range{lower, prefixEnd(lower)}
}

// AppendMemberIndexPrefix appends the prefix that all keys in MemberIndexRange(within...) share.
func AppendMemberIndexPrefix(dst []byte, within ...string) []byte {
	dst = append(dst, spaceIndexes)
	for _, part := range within {
		dst = sortkey.Append(dst, []byte(part))
	}
	return dst
}

// IsMemberIndexKey reports whether key lies in MemberIndexRange().
func IsMemberIndexKey(key []byte) bool { return len(key) > 0 && key[0] == spaceIndexes }
