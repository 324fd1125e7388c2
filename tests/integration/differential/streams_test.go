package differential

import (
	"slices"
	"strings"
	"time"

	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/format/resp"
)

// This file is the part of differences_test.go that is about streams.

// dependsOnIdleTime reports whether a request asks for deliveries that are older than a time which may pass during the test.
func (r request) dependsOnIdleTime() bool {
	return r.is("xclaim xautoclaim xpending") && r.hasNumber(4, 1, 1_000_000) && (!r.is("xpending") || r.hasOption("IDLE"))
}

// surprisesWatcher reports whether a request may change a stream in a way that only ringd's WATCH notices. The grammar never
// watches the keys that are meant for streams.
func (r request) surprisesWatcher() bool {
	return r.is("xack xautoclaim xclaim xgroup xreadgroup xsetid") && slices.ContainsFunc(r.keys(), func(key string) bool { return !strings.Contains(key, "x") })
}

func (r request) keys() []string {
	if row, _ := command.Find(r.args); row != nil {
		return row.Keys(r.args)
	}
	return nil
}

// prepareStream returns the requests that go before one which Redis 7.0 would treat differently. That release only creates a consumer
// that gets an entry, and lets XSETID go below a deleted entry.
func (redis reference) prepareStream(r request) (before []request) {
	if redis.is70 && r.is("xsetid") && len(r.args) > 1 {
		return []request{newRequest("DEL", r.args[1]), newRequest("XADD", r.args[1], "1-1", "a", "b")}
	}
	for i := 2; redis.is70 && i+1 < len(r.args); i++ {
		if r.is("xclaim xautoclaim") && i == 2 || r.is("xreadgroup") && strings.EqualFold(r.args[i-1], "GROUP") {
			for _, key := range r.keys() {
				before = append(before, newRequest("XGROUP", "CREATECONSUMER", key, r.args[i], r.args[i+1]))
			}
		}
	}
	return before
}

// inHours returns an age in milliseconds so roughly that both servers agree.
func inHours(age int64) resp.Reply { return resp.Integer(min(age/time.Hour.Milliseconds(), 3)) }

// withRoughAges returns a list of deliveries, whose last elements but one are ages or times, with those in hours.
func withRoughAges(deliveries resp.Reply, areTimes bool) resp.Reply {
	deliveries.Elements = slices.Clone(deliveries.Elements)
	for i, d := range deliveries.Elements {
		if at := len(d.Elements) - 2; at > 0 && d.Elements[at].Kind == resp.KindInteger {
			age := d.Elements[at].Integer
			if areTimes {
				age = time.Now().UnixMilli() - age
			}
			deliveries.Elements[i].Elements = slices.Replace(slices.Clone(d.Elements), at, at+1, inHours(age))
		}
	}
	return deliveries
}

// changedInfoIn72 has the fields of XINFO that Redis 7.0 lacks, or gets wrong after entries were trimmed or deleted.
var changedInfoIn72 = []string{"inactive", "active-time", "entries-read", "lag"}

// comparableInfo returns a reply to XINFO with rough times, and without what depends on the server.
func (redis reference) comparableInfo(r resp.Reply) resp.Reply {
	var kept []resp.Reply
	for pair := range slices.Chunk(r.Elements, 2) {
		switch name, last := pair[0].Text, pair[len(pair)-1]; {
		case strings.HasPrefix(name, "radix-tree-"), redis.is70 && slices.Contains(changedInfoIn72, name):
		case (name == "idle" || name == "inactive" || strings.HasSuffix(name, "-time")) && last.Integer >= 0:
			kept = append(kept, pair[0], resp.Null())
		case name == "pending":
			kept = append(kept, pair[0], withRoughAges(last, true))
		default:
			for _, element := range pair {
				kept = append(kept, redis.comparableInfo(element))
			}
		}
	}
	r.Elements = kept
	return r
}
