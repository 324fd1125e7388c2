package replica

// RedisBatch asks an owner of a strict key to carry out Redis' commands on that key. Package
// internal/feature/redis/keyset encodes the batch and its answer.
type RedisBatch struct{ Body []byte }

// RedisAnswer has the results of a RedisBatch.
type RedisAnswer struct{ Body []byte }

// RedisPagesType is the bucket type of the pages of large Redis keys.
const RedisPagesType = "redis-pages"

// RemainderType is a content type that lets a write use the disk space reserved for deletions. It
// works only for Redis keys, their pages and the keys of OwnType. It marks what is left of a value
// after data was removed from it, or a value that must be written in order to delete data.
const RemainderType = "ringd/remainder"

// IsRemainder reports whether a value of k is marked with [RemainderType]. The mark counts only in
// the bucket types that members write themselves, where clients can't set it. Elsewhere, it is a
// content type like any other.
func IsRemainder(k Key, contentType string) bool {
	return contentType == RemainderType && (k.Type == RedisType || k.Type == RedisPagesType || k.Type == OwnType)
}

func (RedisBatch) message()  {}
func (RedisAnswer) message() {}
