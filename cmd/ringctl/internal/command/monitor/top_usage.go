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

func printRefusals(ctl *cli.Session, list []*ringdv1.RefusalCount) {
	if len(list) == 0 {
		return
	}
	var rows [][]string
	for _, r := range list {
		user := "-"
		if r.GetUser() != "" {
			user = printing.Name(r.GetUser())
		}
		rows = append(rows, []string{r.GetLimit(), printing.Name(r.GetBucketType()), user, fmt.Sprint(r.GetTotal())})
	}
	fmt.Fprintln(ctl.Out, "The limits that were hit in the last minute:")
	printing.Table(ctl.Out, []string{"limit", "type", "user", "refusals so far>"}, rows)
}

func printQuotas(ctl *cli.Session, list []*ringdv1.QuotaUsage) {
	if len(list) == 0 {
		return
	}
	var rows [][]string
	isAnyUsedUp := false
	for _, q := range list {
		writes := "accepted"
		if q.GetUsedBytes() >= q.GetBytesMax() {
			writes = "refused"
			isAnyUsedUp = true
		}
		rows = append(rows, []string{
			printing.Name(q.GetBucketType()), printing.Buckets(q.GetBucket(), q.GetPrefix()),
			progress.Bytes(int64(q.GetUsedBytes())), progress.Bytes(int64(q.GetBytesMax())), writes,
		})
	}
	fmt.Fprintln(ctl.Out, "The fullest quotas, which count one copy:")
	printing.Table(ctl.Out, []string{"type", "buckets", "used>", "quota>", "writes"}, rows)
	if isAnyUsedUp {
		fmt.Fprintln(ctl.Out, `WARNING: a quota is used up. Delete data, or raise it with "ringctl bucket-type update".`)
	}
}
