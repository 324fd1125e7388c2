package settings

import (
	"cmp"

	"github.com/spf13/cobra"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
	"github.com/ringd/ringd/cmd/ringctl/internal/progress"
	"github.com/ringd/ringd/internal/base/bytesize"
)

// quotaFlags holds the flags that set one storage quota of a bucket type.
type quotaFlags struct{ size, bucket, prefix string }

func (f *quotaFlags) define(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.size, "bytes-max", "",
		"storage quota: the `size` of keys and values from which writes are refused, such as 50GiB; 0 is no limit")
	cmd.Flags().StringVar(&f.bucket, "bucket", "", "--bytes-max is for this bucket, instead of the whole type")
	cmd.Flags().StringVar(&f.prefix, "prefix", "", "--bytes-max is for all buckets together whose names begin with this")
}

// addTo sets the quota in t, if the flags describe one.
func (f *quotaFlags) addTo(cmd *cobra.Command, t *ringdv1.BucketType) error {
	given := cmd.Flags().Changed
	name := cmp.Or(f.bucket, f.prefix)
	switch {
	case given("bucket") && given("prefix"):
		return exit.Usagef("give either --bucket or --prefix")
	case name != "" && !given("bytes-max"):
		return exit.Usagef("--bucket and --prefix need --bytes-max")
	case !given("bytes-max"):
		return nil
	}
	bytes, err := bytesize.Parse(f.size)
	if err != nil || bytes < 0 {
		return exit.Usagef("--bytes-max %s: use %s", printing.Short(f.size), bytesize.Form)
	}
	if name == "" {
		t.BytesMax = new(uint64(bytes))
	} else {
		t.BucketQuotas = []*ringdv1.BucketQuota{{Bucket: []byte(name), Prefix: given("prefix"), BytesMax: uint64(bytes)}}
	}
	return nil
}

// printQuotas prints the quotas of the given bucket types, if they have any.
func printQuotas(ctl *cli.Session, all []*ringdv1.BucketType) {
	var rows [][]string
	for _, t := range all {
		for _, q := range append([]*ringdv1.BucketQuota{{BytesMax: t.GetBytesMax()}}, t.GetBucketQuotas()...) {
			if q.BytesMax > 0 {
				rows = append(rows, []string{t.Name, printing.Buckets(q.Bucket, q.Prefix), progress.Bytes(int64(q.BytesMax))})
			}
		}
	}
	if len(rows) > 0 {
		printing.Table(ctl.Out, []string{"type", "buckets", "quota>"}, rows)
	}
}
