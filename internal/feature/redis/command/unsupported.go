package command

import "strings"

// unsupported lists the commands of Redis 7.2 that ringd refuses, grouped by feature.
var unsupported = []struct{ feature, names string }{
	{"HyperLogLog", "pfadd pfcount pfdebug pfmerge pfselftest"},
	{
		"geospatial indexes",
		"geoadd geodist geohash geopos georadius georadius_ro georadiusbymember georadiusbymember_ro geosearch geosearchstore",
	},
	{"sorting", "sort sort_ro"},
	{"functions and modules", "fcall fcall_ro function module"},
	{"Redis's dump format", "dump migrate restore restore-asking"},
	{"Redis's replication", "asking failover psync replconf replicaof slaveof sync"},
	{
		"Redis's administration",
		"bgrewriteaof bgsave debug lastsave latency lolwut monitor object save shutdown slowlog swapdb",
	},
}

var missingFeatures = func() map[string]string {
	features := map[string]string{}
	for _, u := range unsupported {
		for name := range strings.FieldsSeq(u.names) {
			features[name] = u.feature
		}
	}
	return features
}()

// Unsupported reports whether name is a Redis command that ringd does not implement, and returns
// the error for it. The error begins with "unknown command", which makes client libraries fall back
// on other commands.
func Unsupported(name string) (Refusal, bool) {
	feature, ok := missingFeatures[lower(name[:min(len(name), nameBytesMax)])]
	if !ok {
		return "", false
	}
	return refusalf("ERR unknown command '%s': ringd does not support %s", name, feature), true
}
