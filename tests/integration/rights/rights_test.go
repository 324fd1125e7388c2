package rights_test

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"text/tabwriter"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/request"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
)

// The callers of TestRights. Those named after an action have it on the bucket that the requests name. The callers
// "bucket", "type" and "other" may administer that bucket, its type, and another bucket. The caller "call" may
// call the service that the requests name, and "call-other" another service. The caller "follow" may list and read.
// The callers "publish" and "subscribe" may do that with the topic that the requests name.
const (
	bucketOwners  = "bucket type admin"
	bucketReaders = "read follow readwrite " + bucketOwners
	bucketWriters = "write readwrite " + bucketOwners
	bucketEditors = "readwrite " + bucketOwners
	bucketListers = "list follow readwrite " + bucketOwners
	allUsers      = "no-grant read write list follow readwrite other call call-other publish subscribe " + bucketOwners
	feedReaders   = "follow readwrite " + bucketOwners
	callers       = "call readwrite admin"
	everybody     = "no-login " + allUsers
)

// allowedCallers says who may ask for an operation, or for any operation of a service, on whichever route. Each operation on data
// must be here. All others are for "admin" alone.
var allowedCallers = map[string]string{
	"Health": everybody, "ServerReflection": allUsers, "Peer": "none", "PeerTopics": "none",

	"KV.Get": bucketReaders, "DataTypes.Fetch": bucketReaders,
	"KV.Put": bucketWriters, "KV.Delete": bucketWriters, "DataTypes.Update": bucketWriters,
	"KV.ListKeys": bucketListers, "KV.ListBuckets": "other " + bucketListers,
	"Ranges":        bucketListers,
	"Indexes.Query": "follow readwrite " + bucketOwners, "Indexes.IndexProgress": "other " + bucketListers,
	"Queries": "follow readwrite " + bucketOwners, "Notes": bucketReaders,
	"Drops.DropBucket": bucketOwners, "Drops.DeleteBucketType": "admin", "Drops.DeletePrefix": bucketEditors,
	"Records.Scan": "follow readwrite " + bucketOwners, "Records.Restore": "readwrite " + bucketOwners,
	"Feeds": feedReaders, "Polls": feedReaders, "Services.Call": callers, "Redis.Execute": "readwrite admin",
	"Topics.Publish": "publish readwrite admin", "Topics.Subscribe": "subscribe readwrite admin",

	"Values.Overwrite": bucketWriters, "Values.Expire": bucketEditors, "Counters.Increment": bucketEditors,
	"Writes.Insert": bucketWriters, "Writes.Patch": bucketEditors, "Transactions.Transact": bucketEditors,
	"Locks": bucketEditors, "Locks.Holder": bucketReaders,

	"SiteLines": allUsers, // the grants depend on the link, and package site tests them

	"Groups": "type admin", "Groups.ListGroups": allUsers, "GroupOwners": bucketOwners,

	"Admin.Status": allUsers, "Admin.Ring": allUsers, "Admin.Members": allUsers, "Admin.GetSettings": allUsers,
	"Admin.ListBucketTypes": allUsers, "Admin.DescribeBucketType": allUsers, "Accounts.WhoAmI": allUsers,
	"Monitor.Health": allUsers, "Monitor.Overview": allUsers, "Monitor.Runbook": allUsers, "Stops": allUsers,
	"Admin.Inspect": bucketOwners, "Accounts.Grant": bucketOwners, "Accounts.Revoke": bucketOwners, "Admin.UpdateBucketType": "type admin",
	"Admin.CreateBucketType": "admin",
}

// TestRights asks for each operation that a member serves, on each route, as each kind of caller. With -v, it prints who was let in.
func TestRights(t *testing.T) {
	t.Parallel()
	s := startSecured(t)
	expect.NoError(t, expect.ErrOf(s.Accounts.CreateUser(t.Context(), &ringdv1.CreateUserRequest{Name: "readwrite", Roles: []string{"readwrite"}})))
	s.NewUser(t, "no-grant", nil)
	s.NewUser(t, "read", membertest.OneBucket("b"), membertest.ToRead)
	s.NewUser(t, "write", membertest.OneBucket("b"), membertest.ToWrite)
	s.NewUser(t, "list", membertest.OneBucket("b"), membertest.ToList)
	s.NewUser(t, "follow", membertest.OneBucket("b"), membertest.ToList, membertest.ToRead)
	s.NewUser(t, "call", &ringdv1.Range{BucketType: "calls", Bucket: []byte("b")}, membertest.ToWrite)
	s.NewUser(t, "call-other", &ringdv1.Range{BucketType: "calls", Bucket: []byte("b2")}, membertest.ToWrite)
	s.NewUser(t, "publish", &ringdv1.Range{BucketType: "$topics", Bucket: []byte("b")}, membertest.ToWrite)
	s.NewUser(t, "subscribe", &ringdv1.Range{BucketType: "$topics", Bucket: []byte("b")}, membertest.ToRead)
	s.NewUser(t, "other", membertest.OneBucket("b2"), membertest.ToAdminister)
	s.NewUser(t, "bucket", membertest.OneBucket("b"), membertest.ToAdminister)
	s.NewUser(t, "type", &ringdv1.Range{BucketType: "default"}, membertest.ToAdminister)
	visitors := map[string]*testCaller{"no-login": s.visitor(t, "")}
	for user := range strings.FieldsSeq(allUsers) {
		visitors[user] = s.visitor(t, user)
	}
	table := tabwriter.NewWriter(t.Output(), 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "operation\troute\t"+strings.ReplaceAll(everybody, " ", "\t"))
	for _, op := range membertest.Operations(t, s.Admin) {
		allowed := callersOf(t, op)
		for _, r := range clientRoutes {
			if row, ok := tryAll(t, op, allowed, r, visitors); ok {
				fmt.Fprintln(table, row)
			} else if op.Name == "KV.Get" && !r.lacksGet {
				t.Errorf("the route %q does not even carry a get", r.name)
			}
			if op.Name == "Accounts.DisableAccounts" && !s.State().AccountSet().Enabled {
				expect.NoError(t, expect.ErrOf(s.Accounts.EnableAccounts(t.Context(), &ringdv1.EnableAccountsRequest{})))
			}
		}
	}
	expect.NoError(t, table.Flush())
}

// callersOf returns who may ask for an operation.
func callersOf(t *testing.T, op membertest.Operation) []string {
	allowed := cmp.Or(allowedCallers[op.Name], allowedCallers[string(op.Method.Parent().Name())])
	if allowed == "" && slices.Contains(request.Methods(), request.FullName(op.Method)) {
		t.Errorf("%s is not in allowedCallers", op.Name)
	}
	return strings.Fields(cmp.Or(allowed, "admin"))
}

// tryAll asks for the operation as each caller, and returns the row of the table. It returns false if the route does not carry
// the operation.
func tryAll(t *testing.T, op membertest.Operation, allowed []string, r clientRoute, visitors map[string]*testCaller) (row string, carried bool) {
	row = op.Name + "\t" + r.name
	for caller := range strings.FieldsSeq(everybody) {
		want := codes.PermissionDenied
		if r.isTrusted || slices.Contains(allowed, caller) {
			want = codes.OK
		} else if caller == "no-login" || strings.HasPrefix(op.Name, "Peer") {
			want = codes.Unauthenticated
		}
		err := r.send(t, visitors[caller], op)
		if errors.Is(err, membertest.ErrNotCarried) {
			return "", false
		}
		got := status.Code(err)
		if slices.Contains(operationCodes, got) {
			got = codes.OK
		}
		if got != want {
			t.Errorf("%s, %s, as %s: got %v, want %v", op.Name, r.name, caller, err, want)
		}
		row += "\t" + cmp.Or(map[codes.Code]string{codes.OK: "yes"}[got], "-")
	}
	return row, true
}

// operationCodes say that a request has reached its operation, which has found fault with it.
var operationCodes = []codes.Code{codes.InvalidArgument, codes.NotFound, codes.FailedPrecondition, codes.Aborted, codes.ResourceExhausted}
