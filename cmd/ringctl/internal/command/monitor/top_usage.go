package monitor

import (
	"fmt"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
	"github.com/ringd/ringd/cmd/ringctl/internal/progress"
)

func printStoredTypes(ctl *cli.Session, list []*ringdv1.StoredType) {
	if len(list) == 0 {
		return
	}
	var rows [][]string
	for _, t := range list {
		rows = append(rows, []string{printing.Name(t.GetBucketType()), progress.Bytes(int64(t.GetBytes()))})
	}
	fmt.Fprintln(ctl.Out, "The largest bucket types, with the estimated size of all copies:")
	printing.Table(ctl.Out, []string{"type", "stored>"}, rows)
}

func printQuotas(ctl *cli.Session, list []*ringdv1.QuotaUsage) {
	if len(list) == 0 {
		return
	}
	var rows [][]string
	for _, q := range list {
		writes := "accepted"
		if q.GetUsedBytes() >= q.GetBytesMax() {
			writes = "refused"
		}
		rows = append(rows, []string{
			printing.Name(q.GetBucketType()), printing.Buckets(q.GetBucket(), q.GetPrefix()),
			progress.Bytes(int64(q.GetUsedBytes())), progress.Bytes(int64(q.GetBytesMax())), writes,
		})
	}
	fmt.Fprintln(ctl.Out, "The fullest quotas, which count one copy:")
	printing.Table(ctl.Out, []string{"type", "buckets", "used>", "quota>", "writes"}, rows)
}
