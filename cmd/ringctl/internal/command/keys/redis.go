package keys

import (
	"fmt"

	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/internal/format/redisdb"
	"github.com/ringd/ringd/internal/format/redisrecord"
)

// storedName returns the name of the record that holds a Redis key. It returns the names of such records,
// and of other keys, as they are.
func storedName(bucketType, bucket, key string) string {
	db, isDatabase := redisdb.Of(bucket)
	if bucketType != redisrecord.Type || !isDatabase || redisdb.IsKeyset(key) {
		return key
	}
	return string(redisdb.AppendKeyset(nil, redisdb.Tag(db, key)))
}

// noteRedisRecords warns that a command does not know Redis' keys, if it is run on their bucket type.
func noteRedisRecords(ctl *cli.Session, bucketType string) {
	if bucketType == redisrecord.Type {
		fmt.Fprintln(ctl.Err, "note: this shows the records that store Redis' keys: redis-cli and the web page show the keys")
	}
}
