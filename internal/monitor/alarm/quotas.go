package alarm

import (
	"fmt"
	"time"

	"github.com/ringd/ringd/internal/access/admission"
	"github.com/ringd/ringd/internal/base/bytesize"
)

// quotaRules are the alarms about storage quotas.
var quotaRules = []*Rule{
	{
		Name:       "quota_low",
		Severity:   Warning,
		check:      quotaLow,
		Meaning:    "A storage quota is nearly or fully used up. Once it is used up, writes to the buckets that it covers are refused. Reads, deletions and other buckets are not affected.",
		When:       "80% of a quota is used",
		ClearAfter: time.Minute,
		Action:     "Find the quota with `ringctl top`. Delete data, or raise the quota.",
		Steps: []Step{
			{"`ringctl top` lists the fullest quotas, and the clients that write most.", "ringd_quota_used_ratio"},
			{"If the growth is a mistake, stop the writer, and delete its data.", "ringd_quota_used_ratio"},
			{
				"Otherwise check that the disks have room, and raise the quota with `ringctl bucket-type update TYPE --bytes-max SIZE`. If `ringctl top` lists the quota with a bucket or a prefix, add that `--bucket` or `--prefix`. Without it, the command limits the whole type, and may stop the writes to all of its buckets.",
				"ringd_disk_free_bytes",
			},
		},
		More:    "quotas.md",
		Inspect: "top",
		remedy:  withLeader(raiseQuotas),
	},
}

// quotaLowRatio is the share of a quota that raises the alarm.
const quotaLowRatio = 0.8

// raiseQuotas doubles the low quotas of whole bucket types. It has no advice if a quota for some buckets
// is low, because the command would name them.
func raiseQuotas(f ruleInput) Advice {
	advice := Advice{Condition: "If the growth is intended, and the disks have room:"}
	for _, q := range f.Quotas {
		if q.UsedRatio() < quotaLowRatio {
			continue
		}
		if q.Buckets.Bucket != "" {
			return Advice{}
		}
		limit := bytesize.Format(2 * max(q.BytesMax, q.UsedBytes))
		advice.Commands = append(advice.Commands, []string{"bucket-type", "update", q.Buckets.Type, "--bytes-max", limit})
	}
	return advice
}

// quotaLow names buckets only as the finding's keys, because every user may read its detail.
func quotaLow(f ruleInput) []finding {
	var low, buckets []string
	for _, q := range f.Quotas {
		if q.UsedRatio() < quotaLowRatio {
			continue
		}
		text := fmt.Sprintf("bucket type %s: %s of %s", q.Buckets.Type,
			bytesize.Decimal(q.UsedBytes), bytesize.Decimal(q.BytesMax))
		if q.Buckets.Bucket != "" {
			text = "a part of " + text
			what := "bucket "
			if q.Buckets.Prefix {
				what = "buckets that begin with "
			}
			buckets = append(buckets, what+quoteKey(string(q.Buckets.Bucket)))
		}
		if q.IsUsedUp() {
			text += " (writes are refused)"
		}
		low = append(low, text)
	}
	if len(low) == 0 {
		return nil
	}
	return []finding{{detail: joinNames(low) + mostRefused(f, admission.Quota), keys: joinNames(buckets)}}
}
