package alarm

import (
	"fmt"
	"time"

	"github.com/ringd/ringd/internal/access/admission"
	"github.com/ringd/ringd/internal/monitor/reading"
)

// hotRate is the minimum number of requests per second at which a key or a partition counts as hot.
// A vnode can handle several times as many, so the operator has time to act.
const hotRate = 1000

// badRequestsMin is the minimum number of bad requests within Window that can raise an alarm. On an idle
// member, a single bad request would otherwise be 100%.
const badRequestsMin = 3

// loadRules defines the alarms about client requests.
var loadRules = []*Rule{
	{
		Name:       "requests_failing",
		Severity:   Critical,
		check:      requestsFailing,
		Meaning:    "Requests fail, because too few owners answer in time. A write that has timed out may still have been applied.",
		When:       "at least 1% of a member's requests fail. Fewer than three failures in ten seconds don't count",
		Until:      "less than 0.1% fail",
		RaiseAfter: 30 * time.Second,
		ClearAfter: 30 * time.Second,
		Action:     "Find the owners that don't answer. Another alarm mostly names them.",
		Steps: []Step{
			{
				"Check `ringctl alarms` for unreachable members, and for full or failing disks. Follow the entries of those alarms first.",
				"ringd_alarm_active",
			},
			{
				"If only one member is down, bring it back. Most requests don't need it, but those that wait for all owners (`r` or `w` of `all`) do. So do requests for keys that have a single replica (n=1).", "ringd_partitions",
			},
			{
				"If requests time out, `ringctl events --kind slow_request` says where their time went. Check that the clients' timeouts are not too short.", "ringd_request_seconds",
			},
		},
		More: "data.md#how-many-replicas",
	},
	{
		Name:       "requests_refused",
		Severity:   Warning,
		check:      requestsRefused,
		Meaning:    "The member gets more requests than it can answer, or than a rate limit allows. A refused request had no effect, and its client retries later.",
		When:       "a member refuses at least 1% of its requests. Fewer than three refusals in ten seconds don't count",
		Until:      "it refuses less than 0.1%",
		RaiseAfter: time.Minute,
		ClearAfter: 30 * time.Second,
		Action:     "Slow down the client that sends too much, raise the limit that it hits, or add members.",
		Steps: []Step{
			{
				"The alarm's detail and `ringctl top` say who has hit which limit. If the limit is a bucket type's `request_rate`, raise it with `ringctl bucket-type update`, or slow that type's clients down.", "ringd_refusals_total",
			},
			{"If owners refuse the requests, and a disk is full, follow the entry `disk_full`.", "ringd_disk_full"},
			{
				"If the detail mentions bytes in flight, a stream or unread answers, look for a client that keeps sending requests without reading the answers.",
				"ringd_requests_refused_total",
			},
			{
				"If one user causes most of the work, give that user a rate limit (`work_rate`) with `ringctl user limit`.",
				"ringd_user_work_total",
			},
			{
				"If the members' cores are busy, `ringctl capacity` says how many members the load needs.",
				"process_cpu_seconds_total",
			},
		},
		More:    "troubleshooting.md#overload",
		Inspect: "top",
	},
	{
		Name:       "requests_slow",
		Severity:   Warning,
		check:      requestsSlow,
		Meaning:    "Many requests take about a hundred times as long as they should.",
		When:       "at least 5% of a member's requests take more than 500 ms. Fewer than three slow requests in ten seconds don't count",
		Until:      "less than 1% do",
		RaiseAfter: time.Minute,
		ClearAfter: 30 * time.Second,
		Action:     "Read in the events `slow_request` where the time goes.",
		Steps: []Step{
			{
				"Run `ringctl events --kind slow_request`. Each event divides a request's time into `disk`, `queue`, `vnode` and `network`.", "ringd_request_seconds",
			},
			{"If most of the time is in `disk`, follow the entry `disk_slow`.", "ringd_disk_commit_seconds"},
			{
				"If it is in `queue` or `vnode`, follow the entry `queue_saturated`.",
				"ringd_vnode_queue_seconds_total",
			},
			{
				"If it is in `network`, check the network between the members, and look for large values with `ringctl top --by bytes`.",
				"ringd_peer_rtt_seconds",
			},
		},
		More:    "monitoring.md#slow-requests",
		Inspect: "events --kind slow_request",
	},
	{
		Name:       "queue_saturated",
		Severity:   Warning,
		check:      queueSaturated,
		Meaning:    "A member's vnodes get more reads and writes than they can process. The vnodes answer late or refuse work, so the member's replicas fall behind.",
		When:       "messages to a member's vnodes wait in their queues for 100 ms on average. The alarm is also raised if a queue of messages for that member keeps overflowing",
		Until:      "messages wait less than 50 ms, and no queue overflows",
		RaiseAfter: 30 * time.Second,
		ClearAfter: 30 * time.Second,
		Action:     "Find out whether the member lacks disk speed, cores or memory.",
		Steps: []Step{
			{
				"If the member's disk is slow, follow the entry `disk_slow`.",
				"ringd_disk_commit_seconds",
			},
			{"Look for a hot key, or for large values, with `ringctl top`.", "ringd_hot_key_ratio"},
			{
				"If most reads miss the member's record cache, the vnodes wait for the disk. Raise `--memory` to enlarge the cache.",
				"ringd_record_cache_misses_total",
			},
			{
				"If the vnodes are busy all the time, give the member more cores, or reduce its share of the slots with `ringctl set-weight`.",
				"ringd_vnode_busy_seconds_total",
			},
		},
		More:    "troubleshooting.md#overload",
		Inspect: "top",
	},
	{
		Name:       "hot_key",
		Severity:   Warning,
		check:      hotKey,
		Meaning:    "Most of a member's requests are for one key. Only that key's owners can serve these requests, each with a single vnode, so adding members won't help.",
		When:       "one key gets at least half of a member's requests, and at least 1,000 per second",
		Until:      "the busiest key stays below 800 requests per second or below 40% of the requests",
		RaiseAfter: time.Minute,
		ClearAfter: 30 * time.Second,
		Action:     "Find the key and its client with `ringctl top`, and spread or cache it.",
		Steps: []Step{
			{
				"`ringctl top` names the key, and the clients that send the most. A client may be stuck in a loop.",
				"ringd_hot_key_ratio",
			},
			{
				"If the requests are writes, split the key into several. If they are reads, cache the key in the clients. Or keep it in a bucket type with n=all and r=1: every member then answers from its own, possibly stale, copy.",
				"ringd_vnode_busy_seconds_total",
			},
		},
		More:    "monitoring.md#hot-and-large-keys",
		Inspect: "top",
	},
	{
		Name:       "hot_partition",
		Severity:   Warning,
		check:      hotPartition,
		Meaning:    "Most of a member's requests are for a few keys in one partition. Each owner serves that partition with a single vnode, which may become a bottleneck.",
		When:       "one partition gets at least half of a member's requests, and at least 1,000 per second. That must also be four times what the partition would get under an even load. If a single key is that busy, the member raises `hot_key` instead",
		Until:      "the busiest partition stays below 800 requests per second or below 40% of the requests",
		RaiseAfter: time.Minute,
		Unbroken:   true,
		ClearAfter: 30 * time.Second,
		Action:     "Find the keys with `ringctl top`, and rename or cache some.",
		Steps: []Step{
			{
				"Run `ringctl top`, and look for busy keys in the partition that the alarm names. If no key stands out, a restore or an import may be working through that partition: wait for it to end.",
				"ringd_hot_partition_ratio",
			},
			{
				"Cache the busy keys in the clients, or rename some of them. A key's name decides its partition, so new names spread the load.",
				"ringd_vnode_busy_seconds_total",
			},
			{
				"If the bucket type has a `--separator`, such as `/`, a key's partition depends only on the part before the separator. Change that part: `alice/1` and `alice/2` always share a partition. `ringctl top` lists such groups of keys as collections.",
				"ringd_vnode_busy_seconds_total",
			},
		},
		More:    "monitoring.md#hot-and-large-keys",
		Inspect: "top",
	},
	{
		Name:       "siblings_growing",
		Severity:   Warning,
		check:      siblingsGrowing,
		Meaning:    "A client writes a key again and again without a context, so each value stays as a sibling. Once the key has `siblings_max` siblings, writes without a context are refused.",
		When:       "a request finds a key whose number of siblings has reached a quarter of the setting `siblings_max`",
		Until:      "all such keys have fewer siblings. The member reads them again by itself, and remembers up to 1,000 until it stops",
		ClearAfter: 5 * time.Minute,
		Action:     "Find the key, and make its writers pass the context of a read.",
		Steps: []Step{
			{
				"The event `many_siblings` in `ringctl events` names one such key and its client. `ringctl top --by siblings` lists more.", "ringd_events_total",
			},
			{
				"Make the client read the key first, and pass that read's context with its write. Or make the client overwrite the key explicitly. You can also use a bucket type without siblings: one with last-write-wins or a data type.", "ringd_key_siblings",
			},
			{
				"To resolve the siblings that exist, read the key, and write the merged value with the context of that read.",
				"ringd_key_siblings",
			},
		},
		More:    "data.md#siblings-and-contexts",
		Inspect: "events --kind many_siblings",
	},
	{
		Name:       "connections_refused",
		Severity:   Warning,
		check:      connectionsRefused,
		Meaning:    "A member has reached a limit on client connections: either the total, or the limit for one client address. It refuses further connections.",
		When:       "a member refuses connections of clients or members",
		RaiseAfter: 30 * time.Second,
		ClearAfter: 30 * time.Second,
		Action:     "Find the client that opens too many connections, or raise the limit.",
		Steps: []Step{
			{
				"The event `connections_refused` in `ringctl events` names a client's address. If the member refuses `ringctl` too, find the event in its log. Check that the program there creates one ringd client and reuses it.", "ringd_connections",
			},
			{
				"If all connections are needed, raise `--clients-max`, `--clients-per-address` and `ulimit -n`.",
				"ringd_connections_limit",
			},
		},
		More:    "troubleshooting.md#overload",
		Inspect: "events --kind connections_refused",
	},
}

func requestsFailing(f ruleInput) []finding {
	failed, all := f.Requests.Failed-f.before.Requests.Failed, f.requests().Count
	return f.own(failed >= badRequestsMin && share(failed, all) >= f.limit(0.01, 0.001),
		"%d of %d requests have failed within %s%s", failed, all, formatDuration(Window),
		suffix("can't be reached", joinNames(f.Unreachable())))
}

func requestsRefused(f ruleInput) []finding {
	unbegun := f.Refused() - f.before.Refused()
	refused := unbegun + f.Requests.Overloaded - f.before.Requests.Overloaded
	all := unbegun + f.requests().Count
	var most refusalCount
	before := refusals(f.before)
	for i, r := range refusals(f.Reading) {
		if n := r.count - before[i].count; n > most.count {
			most = refusalCount{r.reason, n}
		}
	}
	source := heaviest(f.Reading)
	switch most.reason {
	case requestRateUsedUp:
		source = mostRefused(f, admission.RequestRate)
	case workRateUsedUp:
		source = mostRefused(f, admission.WorkRate)
	}
	return f.own(refused >= badRequestsMin && share(refused, all) >= f.limit(0.01, 0.001),
		"%d of %d requests were refused within %s, mostly because %s%s",
		refused, all, formatDuration(Window), most.reason, source)
}

// mostRefused returns a clause that names whom the limit has refused most often within the Window.
func mostRefused(f ruleInput, limit admission.Limit) string {
	var who admission.Refusal
	var most uint64
	for r, now := range f.Refusals {
		n := now.Total - min(f.before.Refusals[r].Total, now.Total)
		if r.Limit == limit && n > most {
			who = r
			most = n
		}
	}
	switch {
	case most == 0:
		return ""
	case who.User == "":
		return fmt.Sprintf("; most refusals are for bucket type %q", who.BucketType)
	}
	return fmt.Sprintf("; most refusals are for user %q and bucket type %q", who.User, who.BucketType)
}

// heaviest returns a clause that names the source of the most work. It names a bucket only in a cluster
// without users, because every user may read alarms.
func heaviest(r *reading.Reading) string {
	var name string
	switch source := r.Work.Heaviest; {
	case r.Work.Share == 0:
		return ""
	case source.User != "":
		name = fmt.Sprintf("user %q", source.User)
	case source.Bucket != "" && r.State != nil && len(r.State.AccountSet().Users) == 0:
		name = fmt.Sprintf("bucket %.64q of type %q", source.Bucket, source.Type)
	default:
		name = fmt.Sprintf("bucket type %q", source.Type)
	}
	return fmt.Sprintf("; %s causes %.0f%% of the work", name, 100*r.Work.Share)
}

const (
	requestRateUsedUp = "the request_rate of a bucket type is used up"
	workRateUsedUp    = "the work_rate of a user is used up"
)

type refusalCount struct {
	reason string
	count  uint64
}

func refusals(r *reading.Reading) [7]refusalCount {
	count := func(v admission.Verdict) uint64 {
		return r.Admission.Verdicts[admission.Read][v] + r.Admission.Verdicts[admission.Write][v]
	}
	return [...]refusalCount{
		{
			"the member has more requests than it can answer in time",
			count(admission.RefusedFull) + count(admission.RefusedWait),
		},
		{requestRateUsedUp, count(admission.RefusedRate)},
		{workRateUsedUp, count(admission.RefusedUserRate)},
		{"too many bytes of writes are in flight", r.Limits.RefusedWriteBytes},
		{"a client has too many requests on one stream", r.Limits.RefusedStreamFull},
		{"a client does not read its answers", r.Limits.RefusedSlowReader},
		{"owners refuse them: they are overloaded, or their disks are full", r.Requests.Overloaded},
	}
}

func requestsSlow(f ruleInput) []finding {
	all := f.requests()
	slow := all.Above(500 * time.Millisecond)
	return f.own(slow >= badRequestsMin && share(slow, all.Count) >= f.limit(0.05, 0.01),
		"%d of %d requests within %s took more than 500 ms%s",
		slow, all.Count, formatDuration(Window), heaviest(f.Reading))
}

func queueSaturated(f ruleInput) (found []finding) {
	for _, p := range f.Peers {
		for _, was := range f.before.Peers {
			if n := p.Link.QueueFull - was.Link.QueueFull; was.ID == p.ID && n > 0 && p.Reachable() {
				found = append(found, about(p.Name, true,
					"%d messages within %s did not fit into the queue from %s to it",
					n, formatDuration(Window), f.Name())...)
			}
		}
	}
	if f.Storage == nil {
		return found
	}
	now, was := f.Storage.Executors, f.before.Storage.Executors
	wait := share((now.QueueTime - was.QueueTime).Seconds(), float64(now.Requests-was.Requests))
	refused := f.Storage.MailboxRefusals - f.before.Storage.MailboxRefusals
	return append(found, f.own(refused > 0 || wait >= f.limit(0.1, 0.05),
		"messages wait %s for its vnodes on average; refused within %s: %d%s",
		formatSeconds(wait), formatDuration(Window), refused, heaviest(f.Reading))...)
}

// isHot reports whether a key or partition with the given rate of requests is hot.
func isHot(f ruleInput, rate float64) bool {
	return rate >= f.limit(hotRate, 0.8*hotRate) && share(rate, f.Hot.Total) >= f.limit(0.5, 0.4)
}

func hotKey(f ruleInput) []finding {
	return f.own(isHot(f, f.Hot.Key), "one key gets about %.0f of its %.0f requests per second", f.Hot.Key, f.Hot.Total)
}

func hotPartition(f ruleInput) []finding {
	// Require the same partition to be hot in both readings. A restore makes each partition hot in
	// turn, which should not raise the alarm.
	if !isHot(f, f.Hot.Partition) || isHot(f, f.Hot.Key) || f.Hot.PartitionID != f.before.Hot.PartitionID {
		return nil
	}
	// Compute one partition's fair share of this member's requests. Clients send each request to an
	// owner, so assume that the member gets requests only for its own share of the partitions.
	fair := f.Hot.Total * float64(len(f.State.Ring.Members())) / float64(f.State.Ring.Partitions())
	return f.own(f.Hot.Partition >= 4*fair,
		"partition %d gets about %.0f of its %.0f requests per second", f.Hot.PartitionID, f.Hot.Partition, f.Hot.Total)
}

func siblingsGrowing(f ruleInput) []finding {
	return f.own(f.Crowded.Keys > 0,
		"there is a key with %d siblings, and %d more may have many; writes without a context are refused at %d",
		f.Crowded.Siblings, f.Crowded.Keys-1, f.State.Settings.SiblingsMax)
}

func connectionsRefused(f ruleInput) []finding {
	for i, c := range f.Connections {
		// Count only refusals of clients and members. Anybody can open connections that make no
		// call, or that fetch the web page or the metrics, so those must not raise the alarm.
		n := c.Refused - f.before.Connections[i].Refused
		isPageOrMetrics := c.Listener == "http" && c.Kind == "client"
		if n > 0 && c.Kind != "unused" && !isPageOrMetrics {
			return f.own(true,
				"%d calls were refused at the %s port within %s; %d connections of kind %q are open, and the limit is %d",
				n, c.Listener, formatDuration(Window), c.Open, c.Kind, c.Limit)
		}
	}
	return nil
}
