package member

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"text/tabwriter"

	"google.golang.org/grpc/codes"
	reflectionpb "google.golang.org/grpc/reflection/grpc_reflection_v1"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/request"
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
	"Drops.DropBucket": bucketOwners, "Drops.DeleteBucketType": "admin",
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
	must(t, errOf(s.accounts.CreateUser(t.Context(), &ringdv1.CreateUserRequest{Name: "readwrite", Roles: []string{"readwrite"}})))
	s.newUser(t, "no-grant", nil)
	s.newUser(t, "read", oneBucket("b"), toRead)
	s.newUser(t, "write", oneBucket("b"), toWrite)
	s.newUser(t, "list", oneBucket("b"), toList)
	s.newUser(t, "follow", oneBucket("b"), toList, toRead)
	s.newUser(t, "call", &ringdv1.Range{BucketType: "calls", Bucket: []byte("b")}, toWrite)
	s.newUser(t, "call-other", &ringdv1.Range{BucketType: "calls", Bucket: []byte("b2")}, toWrite)
	s.newUser(t, "publish", &ringdv1.Range{BucketType: "$topics", Bucket: []byte("b")}, toWrite)
	s.newUser(t, "subscribe", &ringdv1.Range{BucketType: "$topics", Bucket: []byte("b")}, toRead)
	s.newUser(t, "other", oneBucket("b2"), toAdminister)
	s.newUser(t, "bucket", oneBucket("b"), toAdminister)
	s.newUser(t, "type", &ringdv1.Range{BucketType: "default"}, toAdminister)
	visitors := map[string]*testCaller{"no-login": s.visitor(t, "")}
	for user := range strings.FieldsSeq(allUsers) {
		visitors[user] = s.visitor(t, user)
	}
	table := tabwriter.NewWriter(t.Output(), 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "operation\troute\t"+strings.ReplaceAll(everybody, " ", "\t"))
	for _, op := range s.allOperations(t) {
		for _, r := range clientRoutes {
			if row, ok := op.tryAll(t, r, visitors); ok {
				fmt.Fprintln(table, row)
			} else if op.name == "KV.Get" && !r.lacksGet {
				t.Errorf("the route %q does not even carry a get", r.name)
			}
			if op.name == "Accounts.DisableAccounts" && !s.State().AccountSet().Enabled {
				must(t, errOf(s.accounts.EnableAccounts(t.Context(), &ringdv1.EnableAccountsRequest{})))
			}
		}
	}
	must(t, table.Flush())
}

// operation is an RPC that does something by itself, with a request for it.
type operation struct {
	name    string
	method  protoreflect.MethodDescriptor
	request proto.Message
	allowed []string
}

// servedMethods returns the RPCs of the member's gRPC port. Reflection lists its services in the order of their names.
func (s securedMember) servedMethods(t *testing.T) (all []protoreflect.MethodDescriptor) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	stream, err := reflectionpb.NewServerReflectionClient(s.admin).ServerReflectionInfo(ctx)
	must(t, err)
	must(t, stream.Send(&reflectionpb.ServerReflectionRequest{MessageRequest: new(reflectionpb.ServerReflectionRequest_ListServices)}))
	listed, err := stream.Recv()
	must(t, err)
	for _, service := range listed.GetListServicesResponse().Service {
		d, err := protoregistry.GlobalFiles.FindDescriptorByName(protoreflect.FullName(service.Name))
		must(t, err)
		methods := d.(protoreflect.ServiceDescriptor).Methods()
		for i := range methods.Len() {
			all = append(all, methods.Get(i))
		}
	}
	return all
}

// allOperations returns the operations that the member offers. It fails if a row of the core's table is not among them.
func (s securedMember) allOperations(t *testing.T) (all []operation) {
	unserved := request.Methods()
	for _, method := range s.servedMethods(t) {
		service := string(method.Parent().Name())
		name, row := fmt.Sprintf("%s.%s", service, method.Name()), slices.Index(unserved, request.FullName(method))
		if row >= 0 {
			unserved = slices.Delete(unserved, row, row+1)
		}
		if slices.Contains(carriers, name) {
			continue
		}
		allowed := cmp.Or(allowedCallers[name], allowedCallers[service])
		if allowed == "" && row >= 0 {
			t.Errorf("%s is not in allowedCallers", name)
		}
		op := operation{name, method, newMessage(t, method.Input()), strings.Fields(cmp.Or(allowed, "admin"))}
		aimAtBucket(op.request.ProtoReflect())
		all = append(all, op)
	}
	equal(t, "rows that the member does not serve", fmt.Sprint(unserved), "[]")
	return all
}

// tryAll asks for the operation as each caller, and returns the row of the table. It returns false if the route does not carry
// the operation.
func (op operation) tryAll(t *testing.T, r clientRoute, visitors map[string]*testCaller) (row string, carried bool) {
	row = op.name + "\t" + r.name
	for caller := range strings.FieldsSeq(everybody) {
		want := codes.PermissionDenied
		if r.isTrusted || slices.Contains(op.allowed, caller) {
			want = codes.OK
		} else if caller == "no-login" || strings.HasPrefix(op.name, "Peer") {
			want = codes.Unauthenticated
		}
		err := r.send(t, visitors[caller], op)
		if errors.Is(err, errNotCarried) {
			return "", false
		}
		got := status.Code(err)
		if slices.Contains(operationCodes, got) {
			got = codes.OK
		}
		if got != want {
			t.Errorf("%s, %s, as %s: got %v, want %v", op.name, r.name, caller, err, want)
		}
		row += "\t" + cmp.Or(map[codes.Code]string{codes.OK: "yes"}[got], "-")
	}
	return row, true
}

// operationCodes say that a request has reached its operation, which has found fault with it.
var operationCodes = []codes.Code{codes.InvalidArgument, codes.NotFound, codes.FailedPrecondition, codes.Aborted, codes.ResourceExhausted}

func newMessage(t *testing.T, d protoreflect.MessageDescriptor) proto.Message {
	kind, err := protoregistry.GlobalTypes.FindMessageByName(d.FullName())
	must(t, err)
	return kind.New().Interface()
}

// aimAtBucket makes a request name the bucket "b", if it can name a bucket, or else the service "b".
func aimAtBucket(m protoreflect.Message) {
	if r, ok := m.Interface().(*ringdv1.TransactRequest); ok {
		r.Conditions = []*ringdv1.TransactRequest_Condition{{Key: keyInBucket("b")}}
		r.Operations = []*ringdv1.TransactRequest_Operation{{Kind: &ringdv1.TransactRequest_Operation_Delete{Delete: keyInBucket("b")}}}
	}
	fields := m.Descriptor().Fields()
	for i := range fields.Len() {
		switch f := fields.Get(i); {
		case f.IsList():
		case f.Name() == "bucket", f.Name() == "topic", f.Name() == "pattern":
			m.Set(f, protoreflect.ValueOfBytes([]byte("b")))
		case f.Name() == "join":
			aimAtBucket(m.Mutable(f).Message())
		case f.Name() == "group", f.Name() == "service" && m.Descriptor().Name() == "CallRequest":
			m.Set(f, protoreflect.ValueOfString("b"))
		case f.Message() != nil && f.Message().Name() == "Key":
			m.Set(f, protoreflect.ValueOfMessage(keyInBucket("b").ProtoReflect()))
		case f.Message() != nil && f.Message().Name() == "Range":
			m.Set(f, protoreflect.ValueOfMessage(oneBucket("b").ProtoReflect()))
		}
	}
}
