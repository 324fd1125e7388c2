package request

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/access/admission"
	"github.com/ringd/ringd/internal/access/pacing"
	"github.com/ringd/ringd/internal/base/exempt"
	"github.com/ringd/ringd/internal/format/mailbox"
	"github.com/ringd/ringd/internal/request/checks"
	"github.com/ringd/ringd/replica"
)

// limitCase is a request, its work, and the limits that refuse it once they are used up.
type limitCase struct {
	// request is in the text format of protobuf, with the abbreviations of limitNames. If a "|" divides
	// it, the two parts are tried in both orders.
	request   string
	work      int
	refusedBy []admission.Limit
}

var limitNames = strings.NewReplacer(
	"$type", `bucket_type:"limited"`,
	"$key", `{bucket_type:"limited" bucket:"b" key:"k"}`,
	"$free", `{bucket:"b" key:"k"}`,
	"$16KiB", `"`+strings.Repeat("x", 16<<10)+`"`,
)

var (
	allLimits = []admission.Limit{admission.Quota, admission.RequestRate, admission.WorkRate}
	bothRates = allLimits[1:]
	userRate  = allLimits[2:]

	keyCases     = []limitCase{{"key$key", 1, bothRates}}
	scanCases    = []limitCase{{"$type", 1, bothRates}}
	valueCases   = []limitCase{{"key$key", 1, allLimits}, {"key$key value:$16KiB", 2, allLimits}, {"key$free", 1, userRate}}
	freeForType  = []limitCase{{"$type", 0, nil}}
	freeOfCharge = []limitCase{{"", 0, nil}}
)

// limitCases has the cases for each row of the table of operations.
var limitCases = map[string][]limitCase{
	"KV.Get":           keyCases,
	"KV.GetInParts":    keyCases,
	"KV.Put":           append([]limitCase{{`key$key if_match:true content_type:"application/vnd.ringd.lock.v1" metadata{key:"token" value:"1"}`, 1, allLimits}}, valueCases...),
	"KV.Delete":        keyCases,
	"Values.Overwrite": valueCases,
	"Values.Expire":    keyCases,
	"Writes.Insert":    {{"$type value:$16KiB", 2, allLimits}},
	"Writes.Patch": {
		{`key$key value:$16KiB`, 2, allLimits},
		{`key$key patch:'{"a":null,"b":{"c":1}}'`, 1, allLimits},
		{`key$key patch:'{"a":null,"b":{}}'`, 1, allLimits},
		{`key$key patch:'{"a":{$16KiB:{"b":null}}}'`, 2, allLimits},
		{`key$key patch:'{"a":{$16KiB:null}}'`, 2, bothRates},
		{`key$key patch:'{"a":null}' metadata{key:"a"}`, 1, allLimits},
		{`key$key patch:'{"timers":{"t":null},"attempts":{"t":null}}'`, 1, bothRates},
		{fmt.Sprintf(`key$key patch:%q`, mailbox.RemovalPatch("id")), 1, bothRates},
		{`key$key json_patch:'[{"op":"test","path":"/a","value":1},{"op":"remove","path":"/a"}]'`, 1, bothRates},
		{`key$key json_patch:'[{"op":"remove","path":"/a"},{"op":"add","path":"/b","value":1}]'`, 1, allLimits},
	},
	"KV.BatchGet":        {{"requests{key$key} | requests{key$free}", 2, bothRates}},
	"KV.BatchPut":        {{"requests{key$key value:$16KiB} | requests{key$free}", 3, allLimits}},
	"Writes.BatchDelete": {{"requests{key$key} | requests{key$free}", 2, bothRates}},
	"Transactions.Transact": {
		{"operations{put{key$key}} | operations{put{key$free}}", 2, allLimits},
		{"operations{put{key$key}} | operations{delete$free} operations{get$free}", 3, allLimits},
		{"operations{put{key$key}} | operations{delete$key}", 2, allLimits},
		{`operations{patch{key$key patch:'{"a":1}'}} | operations{get$free}`, 2, allLimits},
		{`operations{patch{key$key patch:'{"a":null}'}} | operations{put{key$free}}`, 2, bothRates},
		{"operations{delete$key} | operations{put{key$free}}", 2, bothRates},
		{"operations{get$key} | operations{get$free}", 2, bothRates},
		{"conditions{key$key} | conditions{key$free} operations{put{key$free}}", 2, bothRates},
		{"operations{put{key$free value:$16KiB}}", 2, userRate},
	},
	"KV.ListKeys":            scanCases,
	"KV.ListBuckets":         scanCases,
	"Ranges.ListRange":       scanCases,
	"Ranges.CountKeys":       scanCases,
	"Indexes.Query":          scanCases,
	"Indexes.IndexProgress":  scanCases,
	"Queries.Find":           scanCases,
	"Queries.CountMatches":   scanCases,
	"Notes.ExplainBucket":    scanCases,
	"Drops.DeletePrefix":     scanCases,
	"Drops.DropBucket":       freeForType,
	"Drops.DeleteBucketType": freeOfCharge,
	"DataTypes.Update": {
		{`key$key changes{add:"a"} | changes{remove:"b"}`, 1, allLimits},
		{`key$key changes{clear:true} | changes{remove:"b"}`, 1, bothRates},
	},
	"DataTypes.Fetch":     keyCases,
	"Counters.Increment":  {{"key$key", 1, allLimits}},
	"Locks.Acquire":       valueCases,
	"Locks.Renew":         {{"key$key", 1, nil}},
	"Locks.Release":       {{"key$key", 1, nil}},
	"Locks.Holder":        keyCases,
	"Services.Call":       {{`service:"s" body:$16KiB`, 2, userRate}},
	"Topics.Publish":      {{"messages:$16KiB", 2, userRate}},
	"Topics.BatchPublish": {{"requests{messages:$16KiB} requests{messages:$16KiB}", 3, userRate}},
	"Topics.Subscribe":    freeOfCharge,
	"Redis.Execute": { // a key's owner checks the quota
		{`transactions{commands{arguments:["MGET","a","b","c"]}}`, 3, bothRates},
		{`transactions{commands{arguments:["SET","a",$16KiB]}}`, 2, bothRates},
	},
	"Records.Scan": scanCases,
	"Records.Restore": {
		{"$type records{key$key siblings{}} | records{key$key deleted:true}", 2, allLimits},
		{"$type records{key$key deleted:true}", 1, bothRates},
		{"$type records{key$key siblings{}} ignore_size_limits:true", 1, bothRates},
	},
	"Feeds.Changes":               scanCases,
	"Feeds.GroupChanges":          {{"join{$type}", 1, bothRates}},
	"Feeds.DeleteGroup":           scanCases,
	"Polls.PollGroup":             {{"$type", 1, nil}},
	"Polls.RenewReader":           {{"$type", 1, nil}},
	"Polls.LeaveGroup":            {{"$type", 1, nil}},
	"Groups.ListGroups":           {{"", 1, userRate}},
	"Groups.RefuseRestoredGroups": freeForType,
	"Groups.AdmitNewGroups":       freeForType,
	"Groups.DeleteUnknownGroup":   freeForType,
	"GroupOwners.AssignGroup":     freeForType,
	"Admin.Status":                freeOfCharge,
	"Admin.ListBucketTypes":       freeOfCharge,
	"Admin.DescribeBucketType":    freeOfCharge,
	"Admin.CreateBucketType":      freeOfCharge,
	"Admin.UpdateBucketType":      {{`bucket_type{name:"limited"}`, 0, nil}},
	"Accounts.WhoAmI":             freeOfCharge,
	"Monitor.Health":              freeOfCharge,
}

// rowsWithParts are the operations whose parts are requests of their own.
var rowsWithParts = []string{"KV.GetInParts", "KV.BatchGet", "KV.BatchPut", "Writes.BatchDelete", "Redis.Execute", "Records.Restore"}

func TestLimitsOfEveryOperation(t *testing.T) {
	for _, op := range table() {
		name := statedRules[op.method].Name
		if !slices.Contains(rowsWithParts, name) {
			op.run = func(*call) (proto.Message, error) { return nil, errPassed }
		}
		t.Run(name, func(t *testing.T) {
			if len(limitCases[name]) == 0 {
				t.Fatal("limitCases has no case")
			}
			synctest.Test(t, func(t *testing.T) { // no time passes, so no rate refills
				for _, c := range limitCases[name] {
					first, last, _ := strings.Cut(c.request, "|")
					for _, c.request = range slices.Compact([]string{first + last, last + first}) {
						c.check(t, op, name)
					}
				}
			})
		})
	}
}

func (c limitCase) check(t *testing.T, op *operation, name string) {
	const rate = 100
	request := parseRequest(t, name, limitNames.Replace(c.request))
	send := func(usedUp admission.Limit) (*pacing.Pacer, error) {
		core := newLimitedCore(rate, usedUp)
		defer core.Close()
		call := core.Open(alice{}).newCall(t.Context(), op, request)
		call.send = pageSender[*ringdv1.GetResponse](nil)
		_, err := call.do()
		return core.pacer, err
	}
	pacer, _ := send("")
	left := 0
	for pacer.Arrive(admission.Ticket{User: "alice", Work: 1}) == nil {
		left++
	}
	equal(t, c.request+": work", rate-left, c.work)

	for _, limit := range allLimits {
		pacer, err := send(limit)
		isCounted := false
		for r, n := range pacer.Refusals() {
			if n.Total == 0 {
				continue
			}
			isCounted = true
			namesType := limit == admission.WorkRate || slices.Contains(limitedTypes, r.BucketType)
			if r.Limit != limit || r.User != "alice" || !namesType {
				t.Errorf("%s: a refusal by %s is counted as %v", c.request, limit, r)
			}
		}
		want := slices.Contains(c.refusedBy, limit)
		equal(t, fmt.Sprintf("%s: a refusal by %s is counted", c.request, limit), isCounted, want)
		if !slices.Contains(rowsWithParts, name) {
			equal(t, fmt.Sprintf("%s: %s refuses (%v)", c.request, limit, err), !errors.Is(err, errPassed), want)
		}
	}
}

func TestOnlyAnAdministratorRestoresPastAQuota(t *testing.T) {
	core := newLimitedCore(100, admission.Quota)
	defer core.Close()
	text := limitNames.Replace("$type records{key$key siblings{}} ignore_size_limits:true")
	_, err := core.Open(nonAdministrator{}).Do(t.Context(), parseRequest(t, "Records.Restore", text))
	equal(t, "the reason", replica.ReasonOf(err), replica.ReasonQuota)
}

func TestAnExemptionLiftsOnlyItsOwnLimit(t *testing.T) {
	exemptions := map[admission.Limit]exempt.Limits{admission.Quota: exempt.Quotas, admission.RequestRate: exempt.RequestRate}
	synctest.Test(t, func(t *testing.T) {
		for usedUp := range exemptions {
			for lifted, exemption := range exemptions {
				core := newLimitedCore(100, usedUp)
				put := parseRequest(t, "KV.Put", limitNames.Replace("key$key"))
				_, err := core.Open(Program).Do(exempt.From(t.Context(), exemption), put)
				core.Close()
				what := fmt.Sprintf("a write that is exempt from %s passes %s (%v)", lifted, usedUp, err)
				equal(t, what, errors.Is(err, errPassed), lifted == usedUp)
			}
		}
	})
}

type nonAdministrator struct{ alice }

func (nonAdministrator) May(need account.Need) bool { return need.Action != account.Administer }

func parseRequest(t *testing.T, method, text string) proto.Message {
	described := must(protoregistry.GlobalFiles.FindDescriptorByName(protoreflect.FullName("ringd.v1." + method)))
	input := described.(protoreflect.MethodDescriptor).Input()
	r := must(protoregistry.GlobalTypes.FindMessageByName(input.FullName())).New().Interface()
	if err := prototext.Unmarshal([]byte(text), r); err != nil {
		t.Fatal(err)
	}
	if group, ok := r.(*ringdv1.GroupChangesRequest); ok {
		return group.GetJoin()
	}
	return r
}

var limitedTypes = []string{"limited", state.RedisType}

// newLimitedCore returns a core at which alice and the limitedTypes have the given rate.
func newLimitedCore(rate int, usedUp admission.Limit) *Core {
	m := newInstant()
	m.state.BucketTypes["limited"] = replica.NewBucketType("limited", 1)
	core := New(m, nil)
	core.admission = ratesOnly{core.pacer}
	core.pacer.SetRates(map[string]int{"alice": rate}, map[string]int{"limited": rate, state.RedisType: rate})
	switch usedUp {
	case admission.Quota:
		core.EnforceQuotas(fullTypes(limitedTypes))
	case admission.WorkRate:
		_ = core.pacer.Arrive(admission.Ticket{User: "alice", Work: rate})
	case admission.RequestRate:
		for range rate {
			_ = core.pacer.Arrive(admission.Ticket{OtherTypes: limitedTypes})
		}
	default:
	}
	return core
}

type alice struct{ checks.ProgramCaller }

func (alice) User() string { return "alice" }

// errPassed ends a request that has passed all limits.
var errPassed = replica.Errorf(replica.KindUnavailable, "passed")

// ratesOnly is an Admission that applies the rates, and lets no request run.
type ratesOnly struct{ pacer *pacing.Pacer }

func (a ratesOnly) Admit(t admission.Ticket, r Applicant) {
	r.Refuse(cmp.Or(a.pacer.Arrive(t), errPassed))
}
func (ratesOnly) Leave(admission.Class, admission.Tenant) {}

// fullTypes lists bucket types whose quotas are used up.
type fullTypes []string

func (f fullTypes) Covers(bucketType, _ string) bool { return slices.Contains(f, bucketType) }

func (f fullTypes) Check(bucket account.Range) error {
	if slices.Contains(f, bucket.Type) {
		return replica.ReasonQuota.Errorf("is used up")
	}
	return nil
}
