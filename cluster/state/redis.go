package state

import "github.com/ringd/ringd/replica"

// RedisType is the strict bucket type that stores Redis data. It is created when the first Redis
// command arrives.
const RedisType = replica.RedisType

// CheckRedis returns an error if the cluster can't keep the data of Redis' clients. RedisType need not exist yet.
func (s *State) CheckRedis() error {
	if t, exists := s.BucketTypes[RedisType]; exists && (!t.Linearizable || t.Separator != "") {
		return replica.Errorf(replica.KindPrecondition,
			"Redis' commands need the name %q for a strict bucket type without a separator, and the cluster has another type of that name: move its keys, and delete it", RedisType)
	}
	if s.BucketTypes[RedisType].IsMirror() { // a mirror is read-only, but even reads may remove expired keys or locks
		return replica.Errorf(replica.KindPrecondition,
			"the bucket type %q is a mirror here: send Redis' commands to its home site", RedisType)
	}
	return nil
}

// RedisPagesType is the bucket type that stores the pages of large Redis keys. It is created when the
// first such key is written.
const RedisPagesType = replica.RedisPagesType
