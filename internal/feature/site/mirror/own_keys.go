package mirror

import (
	"bytes"
	"context"
	"strconv"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

const (
	// ownBucket holds a mirror's metadata, in the bucket type that stores the positions of feed groups.
	// It can't collide with a feed group called "mirrors", because the keys of groups contain more slashes.
	ownBucket = "mirrors"
	// conflictsMax limits the attempts of Job.updateValue. Each conflict means that a concurrent update
	// has succeeded.
	conflictsMax = 64
)

func (j *Job) ownKey(name string) replica.Key {
	return replica.Key{Type: state.FeedGroupsType, Bucket: ownBucket, Key: j.Type.Name + "/" + name}
}

// readValue returns the value of key, or nil if it has none, and its causal context.
func (j *Job) readValue(ctx context.Context, key replica.Key) (value []byte, _ causal.Context, _ error) {
	found, err := j.Member.Get(ctx, replica.Get{Key: key})
	if found.Object.Live() {
		value = found.Object.State().Value
	}
	return value, found.Context, err
}

// updateValue replaces the stored value with next(stored), unless they are equal. It retries after
// a conflict.
func (j *Job) updateValue(ctx context.Context, key replica.Key, next func(stored []byte) []byte) error {
	for conflicts := 0; ; conflicts++ {
		stored, replaces, err := j.readValue(ctx, key)
		if err != nil {
			return err
		}
		w := replica.Write{
			Key:      key,
			Value:    next(stored),
			Request:  j.runtime().NewRequestID(),
			Context:  replaces,
			IfAbsent: replaces.Empty(),
			IfMatch:  !replaces.Empty(),
		}
		if bytes.Equal(w.Value, stored) {
			return nil
		}
		_, err = j.Member.Write(ctx, w)
		kind := replica.KindOf(err)
		isConflict := kind == replica.KindPrecondition || kind == replica.KindAborted
		if !isConflict || conflicts == conflictsMax {
			return err
		}
	}
}

// decodeNumber parses a stored decimal number. It returns 0 for malformed input.
func decodeNumber(stored []byte) uint64 {
	n, _ := strconv.ParseUint(string(stored), 10, 64)
	return n
}
