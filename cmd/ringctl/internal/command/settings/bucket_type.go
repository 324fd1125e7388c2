package settings

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/types/known/durationpb"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
)

func bucketTypeCommand(ctl *cli.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use: "bucket-type", SuggestFor: []string{"keyspace"},
		Short: "Make, show, change and delete bucket types",
		Long: `Every key is in a bucket, and every bucket has a bucket type. The type says how many
owners keep each key, and holds the defaults for requests. The type "default" always
exists.`,
		Example: `  ringctl bucket-type list
  ringctl bucket-type create orders --r all --no-sloppy
  ringctl bucket-type create locks --strict`,
	}
	return cli.WithSubcommands(cmd, bucketTypeCreateCommand(ctl), bucketTypeListCommand(ctl),
		bucketTypeDescribeCommand(ctl), bucketTypeUpdateCommand(ctl), bucketTypeDeleteCommand(ctl))
}

// bucketTypeFlags holds the flags that set a bucket type's changeable properties.
type bucketTypeFlags struct {
	r, pr, w, pw, dw cli.QuorumFlag
	sloppy           cli.SloppyFlags
	requestTimeout   time.Duration
	repairBlocking   bool
	lastWriteWins    bool
	ttl              time.Duration
	rate             uint32
	feed             feedFlags
	quota            quotaFlags
	indexes          []string
	ordered          bool
}

func (f *bucketTypeFlags) define(cmd *cobra.Command) {
	cli.DefineCount(cmd, &f.r, "r", "read quorum: a number, one, quorum or all")
	cli.DefineCount(cmd, &f.pr, "pr", "how many of them are primaries: a number, one, quorum, all or none")
	cli.DefineCount(cmd, &f.w, "w", "write quorum: a number, one, quorum or all")
	cli.DefineCount(cmd, &f.pw, "pw", "how many of them are primaries: a number, one, quorum, all or none")
	cli.DefineCount(cmd, &f.dw, "dw", "how many of them have it on disk (fsync): a number, one, quorum, all or none")
	f.sloppy.Define(cmd)
	cmd.Flags().DurationVar(&f.requestTimeout, "request-timeout", 0, "timeout of requests that set none")
	cmd.Flags().BoolVar(&f.repairBlocking, "repair-blocking", false,
		"blocking read repair: reads wait until W owners have the result")
	cmd.Flags().BoolVar(&f.lastWriteWins, "last-write-wins", false,
		"answer only the newest of several siblings, by the members' clocks")
	cmd.Flags().DurationVar(&f.ttl, "ttl", 0,
		"lifetime of values whose put sets none, such as 90s or 720h; 0 is for ever")
	cmd.Flags().Uint32Var(&f.rate, "request-rate", 0,
		"requests per second that each member takes for the type's keys; 0 is no limit")
	cmd.Flags().StringArrayVar(&f.indexes, "index", nil,
		"index a `field` of JSON values, such as address.zip, or meta:NAME, or several as in city,age; may be repeated")
	cmd.Flags().BoolVar(&f.ordered, "ordered", false,
		"keep an index of the keys at each member, which makes ranges cheaper")
	f.feed.define(cmd)
	f.quota.define(cmd)
}

// bucketType returns the bucket type that the given flags describe. Fields without a flag are not set.
func (f *bucketTypeFlags) bucketType(cmd *cobra.Command, name string) (*ringdv1.BucketType, error) {
	t := &ringdv1.BucketType{
		Name: name, R: f.r.Message(), Pr: f.pr.Message(),
		W: f.w.Message(), Pw: f.pw.Message(), Dw: f.dw.Message(), Indexes: f.indexes,
	}
	if o := f.sloppy.Option(cmd); o != nil {
		t.Sloppy = (*bool)(o)
	}
	if cmd.Flags().Changed("request-timeout") {
		if f.requestTimeout <= 0 {
			return nil, exit.Usagef("--request-timeout %v: it has to be above 0", f.requestTimeout)
		}
		t.Timeout = durationpb.New(f.requestTimeout)
	}
	if cmd.Flags().Changed("repair-blocking") {
		t.RepairBlocking = &f.repairBlocking
	}
	if cmd.Flags().Changed("last-write-wins") {
		t.LastWriteWins = &f.lastWriteWins
	}
	if cmd.Flags().Changed("ordered") {
		t.Ordered = &f.ordered
	}
	if cmd.Flags().Changed("ttl") {
		if f.ttl < 0 {
			return nil, exit.Usagef("--ttl %v: it can't be negative; 0 is for ever", f.ttl)
		}
		t.DefaultTtl = durationpb.New(f.ttl)
	}
	if cmd.Flags().Changed("request-rate") {
		t.RequestRate = &f.rate
	}
	if err := f.quota.addTo(cmd, t); err != nil {
		return nil, err
	}
	var err error
	t.FeedRetention, err = f.feed.message(cmd)
	return t, err
}

func bucketTypeCreateCommand(ctl *cli.Session) *cobra.Command {
	var (
		flags     bucketTypeFlags
		n, data   string
		precision uint32
		disable   bool
		strict    bool
		separator string
	)
	cmd := &cobra.Command{
		Use:   "create NAME",
		Short: "Make a bucket type",
		Long: `create makes a bucket type. By default, n is the cluster's replicas, r, w and dw are
a quorum, pr and pw are none, requests are sloppy and time out after 5 s, and values
never expire. "update" changes all of that but n, which only "ringctl set-replicas"
can raise. NAME consists of letters, digits, '-', '_' and '.'.

With --strict, each key has one value, on which a majority of its owners agrees. A
read sees every write that ended before it began. Of several puts with --if-absent,
or with --if-match and the same context, at most one succeeds. There are no siblings:
a put without a condition replaces the value. Requests fail while a majority of the
key's owners can't be reached. Whether a type is strict can't be changed later.

With --data, the type's objects are counters, sets (a gset is one that nothing is
removed from), maps, registers, flags or HyperLogLogs. Those merge by themselves:
see "ringctl set --help" for an example. The data type can't be changed later.

With --n all, every member that stores data holds the type's keys. The owners
acknowledge writes as usual. The other members hold copies, which get every write
and are compared with the owners every anti_entropy_every. Reads ask a quorum of the
owners. With --r 1, a member answers from its own data instead. That is fast and
works while the member is isolated, but the answer may be stale.

With --separator, keys that agree up to the first separator form a collection, such
as alice/0001 and alice/0002. A collection is in one partition, so "keys --prefix
alice/" is one read. It is never split, so it must fit on one member. The separator
can't be changed later.

With --ordered, each member keeps an index of the type's keys. A range then costs one
seek at a member, instead of one in each partition, and a new key costs a little more.
It can be switched on and off later.

With --index, "ringctl query" finds keys by a field of their JSON values, or by an
entry of their metadata. Indexes can also be added and removed later.

With --feed, the type keeps a change feed: see "ringctl changes --help". A reader may
be behind for as long as --feed-retention, 24h by default. The cluster keeps deleted
keys for twice that time.`,
		Example: `  ringctl bucket-type create orders --r quorum --w quorum --pw quorum --no-sloppy
  ringctl bucket-type create locks --strict
  ringctl bucket-type create cache --n 1 --ttl 1h
  ringctl bucket-type create flags --n all --r 1
  ringctl bucket-type create carts --data set
  ringctl bucket-type create history --separator /
  ringctl bucket-type create events --ordered
  ringctl bucket-type create people --index city --index address.zip
  ringctl bucket-type create invoices --feed
  ringctl bucket-type create readings --last-write-wins --request-timeout 1s`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			t, err := flags.bucketType(cmd, args[0])
			if err != nil {
				return err
			}
			if cmd.Flags().Changed("n") {
				t.N, t.Everywhere, err = parseN(n)
				if err != nil {
					return err
				}
			}
			t.Data, err = parseData(data)
			if err != nil {
				return err
			}
			if cmd.Flags().Changed("separator") && separator == "" {
				return exit.Usagef("--separator is empty: use a text such as /")
			}
			t.Precision = precision
			t.Strict = strict
			t.Separator = separator
			if disable {
				t.DisableWins = &disable
			}
			return ctl.WithClient(cmd, func(ctx context.Context, c *client.Client) error {
				if err := cli.CheckNoStaleGrants(ctx, c, t.Name); err != nil {
					return err
				}
				r, err := c.Admin().CreateBucketType(ctx, &ringdv1.CreateBucketTypeRequest{BucketType: t})
				created := r.GetBucketType()
				if n := created.GetN(); created.GetStrict() && n < 3 {
					fmt.Fprintf(ctl.Err,
						"note: with n = %d, a strict type serves no read or write of a key while one of its owners is away; n = 3 tolerates that\n", n)
				}
				noteRaisedW(ctl, created)
				return bucketTypeAnswer(ctl, created, err)
			})
		},
	}
	flags.define(cmd)
	cmd.Flags().StringVar(&n, "n", "",
		"replication factor: owners that keep each key, or all for every member (default: the cluster's replicas)")
	cmd.Flags().BoolVar(&strict, "strict", false,
		"linearizable keys, by Paxos among their owners: no siblings, and conditions always hold")
	cmd.Flags().StringVar(&separator, "separator", "", "keys that agree up to this text are kept together, in order")
	cmd.Flags().StringVar(&data, "data", "value", "what the objects are: "+strings.Join(printing.DataKinds, ", "))
	cmd.Flags().Uint32Var(&precision, "precision", 0,
		"with --data hll, from 4 to 16: 14, the default, takes 16 KiB and is off by about 0.8%")
	cmd.Flags().BoolVar(&disable, "disable-wins", false,
		"with --data flag or map: if a flag is enabled and disabled concurrently, it is disabled")
	cli.Must(cmd.RegisterFlagCompletionFunc("data",
		cobra.FixedCompletions(printing.DataKinds, cobra.ShellCompDirectiveNoFileComp)))
	return cmd
}

func parseData(name string) (ringdv1.DataKind, error) {
	i := slices.Index(printing.DataKinds, name)
	if i < 0 {
		return 0, exit.Usagef("--data %q: use one of %s", name, strings.Join(printing.DataKinds, ", "))
	}
	return ringdv1.DataKind(i), nil
}

// parseN parses --n, which is a replication factor or "all".
func parseN(text string) (n uint32, everywhere bool, err error) {
	if text == "all" {
		return 0, true, nil
	}
	number, err := strconv.ParseUint(text, 10, 32)
	if err != nil || number == 0 {
		return 0, false, exit.Usagef("--n %s: use a number from 1, or all", text)
	}
	return uint32(number), false, nil
}

// replicasText formats the replication factor of t.
func replicasText(t *ringdv1.BucketType) string {
	if t.GetEverywhere() {
		return "all"
	}
	return printing.Number(t.GetN())
}

func bucketTypeUpdateCommand(ctl *cli.Session) *cobra.Command {
	var (
		flags  bucketTypeFlags
		remove []string
		noWait bool
	)
	cmd := &cobra.Command{
		Use:   "update NAME",
		Short: "Change the defaults of a bucket type",
		Long: `update changes the given defaults of a bucket type, for all later requests. Stored
values keep their expiry. n changes only with "ringctl set-replicas".

--index adds an index, and shows its progress until the stored keys are indexed. The
members continue if you interrupt that, and the same command shows it again.
--ordered does the same for the index of the keys, and --ordered=false removes it.

--bytes-max sets a storage quota for the type, or with --bucket or --prefix for some
of its buckets. Other quotas stay. "ringctl top" shows how much of each is used.

--feed switches the change feed on. A feed that is on already keeps its retention,
unless --feed-retention is given. --feed=false switches the feed off. That ends the
positions of all its readers, even if it is switched on again.

--last-write-wins=false reads all keys, which may need a longer --timeout. It is
refused while a key has hidden siblings: "ringctl purge --wait" erases them.`,
		Example: `  ringctl bucket-type update orders --r all
  ringctl bucket-type update readings --last-write-wins=false --sloppy --ttl 30m
  ringctl bucket-type update people --index age --remove-index city
  ringctl bucket-type update default --prefix logs- --bytes-max 50GiB
  ringctl bucket-type update default --feed-retention 72h`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: oneBucketType(ctl),
		RunE: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("n") {
				return exit.New(exit.Usage, "make another bucket type", "--n: n is fixed when a bucket type is made")
			}
			if cmd.Flags().Changed("separator") {
				return exit.New(exit.Usage, "make another bucket type",
					"--separator: the separator is fixed when a bucket type is made")
			}
			if cmd.Flags().Changed("strict") {
				return exit.New(exit.Usage, "make another bucket type",
					"--strict: this option is fixed when a bucket type is made")
			}
			t, err := flags.bucketType(cmd, args[0])
			if err != nil {
				return err
			}
			err = ctl.WithAdmin(cmd, func(ctx context.Context, admin ringdv1.AdminClient) error {
				if err := flags.feed.keepRetention(ctx, admin, t); err != nil {
					return err
				}
				r, err := admin.UpdateBucketType(ctx, &ringdv1.UpdateBucketTypeRequest{BucketType: t, RemoveIndexes: remove})
				updated := r.GetBucketType()
				if t.W != nil || t.Dw != nil {
					noteRaisedW(ctl, updated)
				}
				return bucketTypeAnswer(ctl, updated, err)
			})
			awaited := t.Indexes
			if t.GetOrdered() {
				awaited = append(awaited, indexOfKeys)
			}
			if err != nil || noWait || len(awaited) == 0 {
				return err
			}
			return awaitIndexes(cmd.Context(), ctl, t.Name, awaited)
		},
	}
	flags.define(cmd)
	cmd.Flags().StringArrayVar(&remove, "remove-index", nil, "remove the index of a `field`; may be repeated")
	cmd.Flags().BoolVar(&noWait, "no-wait", false, "don't wait until new indexes are built")
	// Define hidden flags for the immutable properties, so that using one produces an explanation
	// instead of "unknown flag".
	cmd.Flags().Uint32("n", 0, "")
	cmd.Flags().Bool("strict", false, "")
	cmd.Flags().String("separator", "", "")
	cli.Must(cmd.Flags().MarkHidden("separator"))
	cli.Must(cmd.Flags().MarkHidden("n"))
	cli.Must(cmd.Flags().MarkHidden("strict"))
	return cmd
}

func bucketTypeListCommand(ctl *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "list",
		Short: "List the bucket types",
		Long:  `list prints all bucket types with their properties.`,
		Example: `  ringctl bucket-type list
  ringctl bucket-type list -o json`,
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return cli.Call(ctl, cmd, (*client.Client).Admin, ringdv1.AdminClient.ListBucketTypes,
				&ringdv1.ListBucketTypesRequest{}, func(r *ringdv1.ListBucketTypesResponse) error {
					printBucketTypes(ctl, r.GetBucketTypes())
					return nil
				})
		},
	}
}

func bucketTypeDescribeCommand(ctl *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "describe NAME",
		Short: "Show one bucket type",
		Long:  `describe prints the properties of a bucket type.`,
		Example: `  ringctl bucket-type describe default
  ringctl bucket-type describe orders -o json`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: oneBucketType(ctl),
		RunE: func(cmd *cobra.Command, args []string) error {
			return ctl.WithAdmin(cmd, func(ctx context.Context, admin ringdv1.AdminClient) error {
				r, err := admin.DescribeBucketType(ctx, &ringdv1.DescribeBucketTypeRequest{Name: args[0]})
				return bucketTypeAnswer(ctl, r.GetBucketType(), err)
			})
		},
	}
}

// oneBucketType completes an argument that names a bucket type.
func oneBucketType(ctl *cli.Session) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return ctl.CompleteBucketTypes(cmd, args, prefix)
	}
}

func bucketTypeAnswer(ctl *cli.Session, t *ringdv1.BucketType, err error) error {
	if err != nil {
		return err
	}
	if ctl.JSON() {
		return printing.Proto(ctl.Out, t)
	}
	printBucketTypes(ctl, []*ringdv1.BucketType{t})
	return nil
}

func printBucketTypes(ctl *cli.Session, all []*ringdv1.BucketType) {
	var rows [][]string
	for _, t := range all {
		rows = append(rows, []string{
			t.GetName(), printing.DataKind(t), replicasText(t), countText(t.GetR()),
			countText(t.GetPr()), countText(t.GetW()), countText(t.GetPw()),
			countText(t.GetDw()), strconv.FormatBool(t.GetSloppy()), fmt.Sprint(t.GetTimeout().AsDuration()),
			strconv.FormatBool(t.GetRepairBlocking()), strconv.FormatBool(t.GetLastWriteWins()),
			ttlText(t.GetDefaultTtl().AsDuration()), rateText(t.GetRequestRate()),
			strconv.FormatBool(t.GetStrict()), feedText(t),
			separatorText(t.GetSeparator()), indexesText(t.GetIndexes()), sharingText(t),
			strconv.FormatBool(t.GetOrdered()),
		})
	}
	printing.Table(ctl.Out,
		[]string{
			"name", "data", "n>", "r", "pr", "w", "pw", "dw", "sloppy", "timeout", "repair blocking",
			"last write wins", "ttl", "requests/s>", "strict", "feed", "separator", "indexes", "shared", "ordered",
		}, rows)
	printQuotas(ctl, all)
	noteInternalTypes(ctl, all)
}

// sharingText describes this cluster's role in replicating bucket type t across sites, such as
// "mirror" or "read-only".
func sharingText(t *ringdv1.BucketType) string {
	switch {
	case t.GetHomeElsewhere() && t.GetStrict():
		return "mirror"
	case t.GetReadOnly():
		return "read-only"
	case t.GetHomeElsewhere():
		return "home elsewhere"
	case t.GetShared() && (t.GetStrict() || printing.DataKind(t) == "counter"):
		return "home"
	}
	return printing.YesNo(t.GetShared())
}

func ttlText(d time.Duration) string {
	if d == 0 {
		return "for ever"
	}
	return d.String()
}

func separatorText(separator string) string {
	if separator == "" {
		return "none"
	}
	return strconv.Quote(separator)
}

func rateText(perSecond uint32) string {
	if perSecond == 0 {
		return "any"
	}
	return printing.Number(perSecond)
}

func countText(c *ringdv1.Count) string {
	if s := c.GetSymbol(); s != ringdv1.Count_SYMBOL_UNSPECIFIED {
		return strings.ToLower(s.String())
	}
	return printing.Number(c.GetNumber())
}
