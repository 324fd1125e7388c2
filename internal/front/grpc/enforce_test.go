package grpc

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/internal/access/audit"
	"github.com/ringd/ringd/internal/access/guard"
	"github.com/ringd/ringd/internal/access/password"
	"github.com/ringd/ringd/internal/request"
)

// These hashes of "first secret" and "second secret" cost next to nothing to check.
const (
	firstHash  account.Hash = "$argon2id$v=19$m=8,t=1,p=1$c2FsdHNhbHQ$aCTXsiwdIbNPXSV1wKMDBw"
	secondHash account.Hash = "$argon2id$v=19$m=8,t=1,p=1$c2FsdHNhbHQ$UarVo7jOQZg2wkB9WMfxag"
)

// enforced is an Enforcer whose calls all come from the user u, with the password "first secret". The user has the role r.
type enforced struct {
	Enforcer
	t        *testing.T
	accounts account.Set
	auditLog string
	service  any // of the streams; nil stands for a service for administration
}

func newEnforced(t *testing.T, ofRole ...account.Grant) *enforced {
	e := &enforced{t: t, accounts: *account.First(secondHash), auditLog: filepath.Join(t.TempDir(), "audit")}
	e.change(account.Change{CreateRole: new("r")}, account.Change{Grant: &account.Grants{Role: "r", Grants: ofRole}},
		account.Change{CreateUser: &account.CreateUser{Name: "u", Password: firstHash, Roles: []string{"r"}}})
	g := &guard.Guard{
		Accounts:  func() (account.Set, error) { return e.accounts, nil },
		Passwords: password.NewChecker(), Audit: must(audit.Open(e.auditLog, slog.New(slog.DiscardHandler))),
	}
	credentials := guard.Credentials{
		Address: netip.MustParseAddrPort("192.0.2.1:1"), TLS: true,
		Authorization: "Basic " + base64.StdEncoding.EncodeToString([]byte("u:first secret")),
	}
	e.Caller, e.Admit = func(context.Context) *guard.Caller { return g.Caller(credentials) }, func(context.Context) error { return nil }
	return e
}

func (e *enforced) change(changes ...account.Change) {
	for _, c := range changes {
		e.accounts = must(e.accounts.Apply(c))
	}
}

// audited returns the user, action and outcome of each line of the audit log.
func (e *enforced) audited() (lines []string) {
	for line := range strings.Lines(string(must(os.ReadFile(e.auditLog)))) {
		var event audit.Event
		must(0, json.Unmarshal([]byte(line), &event))
		lines = append(lines, fmt.Sprint(event.User, " ", event.Action, " ", event.Outcome))
	}
	return lines
}

// wire is the network below a stream. Each request that the handler receives is a copy of request.
type wire struct {
	grpc.ServerStream
	ctx     context.Context
	request proto.Message
	sent    int
}

func (w *wire) Context() context.Context { return w.ctx }

func (w *wire) RecvMsg(m any) error {
	proto.Merge(m.(proto.Message), w.request)
	return nil
}

func (w *wire) SendMsg(any) error {
	w.sent++
	return nil
}

// allMethods returns the RPCs of the protocol, by their full names.
func allMethods() map[string]protoreflect.MethodDescriptor {
	all := make(map[string]protoreflect.MethodDescriptor)
	for _, service := range request.Services() {
		for i := range service.Methods().Len() {
			all[request.FullName(service.Methods().Get(i))] = service.Methods().Get(i)
		}
	}
	return all
}

// open makes a streaming call. Handle runs once the request has been received. The results are the number of responses
// that reached the client, and the code with which the call ended.
func (e *enforced) open(method string, request proto.Message, handle func(grpc.ServerStream) error) (int, codes.Code) {
	w := &wire{ctx: e.t.Context(), request: request}
	info := &grpc.StreamServerInfo{FullMethod: method, IsClientStream: allMethods()[method].IsStreamingClient(), IsServerStream: true}
	err := e.stream(e.service, w, info, func(_ any, stream grpc.ServerStream) error {
		if err := stream.RecvMsg(request.ProtoReflect().New().Interface()); err != nil {
			return err
		}
		return handle(stream)
	})
	return w.sent, status.Code(err)
}

// Each RPC that streams its responses sends nothing after its user has lost the right to it, and ends with the refusal.
func TestEachStreamEndsWithEachLossOfItsRight(t *testing.T) {
	everything := []account.Grant{{Action: account.Administer}}
	setPassword := func(h account.Hash, keepOld time.Duration) account.Change {
		return account.Change{SetPassword: &account.SetPassword{User: "u", Password: h, OldUntil: time.Now().Add(keepOld)}}
	}
	streams := 0
	for name, c := range map[string]struct {
		changes []account.Change
		want    codes.Code
	}{
		"the grant is revoked":    {[]account.Change{{Revoke: &account.Grants{Role: "r", Grants: everything}}}, codes.PermissionDenied},
		"the role is revoked":     {[]account.Change{{RevokeRole: &account.UserRole{User: "u", Role: "r"}}}, codes.PermissionDenied},
		"the role is removed":     {[]account.Change{{RemoveRole: new("r")}}, codes.PermissionDenied},
		"the user is removed":     {[]account.Change{{RemoveUser: new("u")}}, codes.Unauthenticated},
		"the password is changed": {[]account.Change{setPassword(secondHash, -time.Hour)}, codes.Unauthenticated},
		"the password is removed": {[]account.Change{setPassword("", -time.Hour)}, codes.Unauthenticated},
		"another user gets the name": {
			[]account.Change{{RemoveUser: new("u")}, {CreateUser: &account.CreateUser{Name: "u", Password: secondHash, Roles: []string{"r"}}}},
			codes.Unauthenticated,
		},
		"the old password is kept": {[]account.Change{setPassword(secondHash, time.Hour)}, codes.OK},
		"the user gets the grant of its role": {
			[]account.Change{{Grant: &account.Grants{User: "u", Grants: everything}}, {RemoveRole: new("r")}}, codes.OK,
		},
	} {
		for method, d := range allMethods() {
			if rule := must(request.RuleOf(method)); !d.IsStreamingServer() || rule.EachItem || rule.AnyUser {
				continue
			}
			streams++
			e := newEnforced(t, everything...)
			request := must(protoregistry.GlobalTypes.FindMessageByName(d.Input().FullName())).New().Interface()
			sent, code := e.open(method, request, func(stream grpc.ServerStream) error {
				must(0, stream.SendMsg(nil))
				must(0, stream.SendMsg(nil))
				e.change(c.changes...)
				_ = stream.SendMsg(nil)
				equal(t, method+", "+name+": the handler is told to stop", stream.Context().Err() != nil, c.want != codes.OK)
				return stream.Context().Err()
			})
			if want := map[bool]int{true: 3, false: 2}[c.want == codes.OK]; sent != want || code != c.want {
				t.Errorf("%s, %s: %d responses and %v, want %d and %v", method, name, sent, code, want, c.want)
			}
		}
	}
	equal(t, "streams were found", streams > 0, true)
}

// A running feed needs both of its grants, on its own bucket of its own type.
func TestAStreamIsCheckedAgainstItsOwnRequest(t *testing.T) {
	own := account.Range{Type: "t", Bucket: "b"}
	var all []account.Grant
	for _, on := range []account.Range{own, {Type: "t", Bucket: "c"}, {Type: "default", Bucket: "b"}} {
		all = append(all, account.Grant{Action: account.List, Range: on}, account.Grant{Action: account.Read, Range: on})
	}
	request := message[ringdv1.ChangesRequest](`bucket_type:"t" bucket:"b"`)
	for _, revoked := range all {
		e, want := newEnforced(t, all...), codes.OK
		if revoked.Range == own {
			want = codes.PermissionDenied
		}
		sent, code := e.open(ringdv1.Feeds_Changes_FullMethodName, request, func(stream grpc.ServerStream) error {
			e.change(account.Change{Revoke: &account.Grants{Role: "r", Grants: []account.Grant{revoked}}})
			_ = stream.SendMsg(nil)
			return nil // The call ends with the refusal even if the handler ignores it.
		})
		equal(t, fmt.Sprint("without ", revoked), fmt.Sprint(sent > 0, code), fmt.Sprint(want == codes.OK, want))
		_, code = e.open(ringdv1.Feeds_Changes_FullMethodName, request, func(grpc.ServerStream) error {
			equal(t, fmt.Sprint("without ", revoked, ", the handler of a new call runs"), true, want == codes.OK)
			return nil
		})
		equal(t, fmt.Sprint("a new call without ", revoked), code, want)
	}
}

func TestAStreamFromBeforeAccountsWereOnIsChecked(t *testing.T) {
	e := newEnforced(t)
	e.change(account.Change{Enable: new(false)})
	sent, code := e.open(ringdv1.KV_ListKeys_FullMethodName, new(ringdv1.ListKeysRequest), func(stream grpc.ServerStream) error {
		must(0, stream.SendMsg(nil))
		e.change(account.Change{Enable: new(true)})
		return stream.SendMsg(nil)
	})
	equal(t, "responses and end", fmt.Sprint(sent, code), "1 PermissionDenied")
}

// The handler of a stream of requests checks each of them. It runs only for a user who has logged in, and is admitted.
func TestStreamsOfRequests(t *testing.T) {
	e := newEnforced(t, account.Grant{Action: account.Read, Range: account.Range{Type: "t", Bucket: "b"}})
	kv := newKV(new(large), admitAll{})
	e.service = kv
	get := func(stream grpc.ServerStream, key string) codes.Code {
		_, err := kv.Get(stream.Context(), message[ringdv1.GetRequest](`key{key:"k" `+key+`}`))
		return status.Code(err)
	}
	pipeline := func(handle func(grpc.ServerStream) error) codes.Code {
		_, code := e.open(ringdv1.KV_Pipeline_FullMethodName, new(ringdv1.PipelineRequests), handle)
		return code
	}
	never := func(grpc.ServerStream) error { return status.Error(codes.DataLoss, "the handler runs") }
	admit := e.Admit
	e.Admit = func(context.Context) error { return status.Error(codes.ResourceExhausted, "too many") }
	equal(t, "a call that is not admitted", pipeline(never), codes.ResourceExhausted)
	e.Admit = admit
	equal(t, "a call with refused requests", pipeline(func(stream grpc.ServerStream) error {
		equal(t, "another bucket", get(stream, `bucket_type:"t" bucket:"c"`), codes.PermissionDenied)
		equal(t, "the bucket", get(stream, `bucket_type:"t" bucket:"b"`), codes.OK)
		equal(t, "another type", get(stream, `bucket:"b"`), codes.PermissionDenied)
		e.change(account.Change{SetPassword: &account.SetPassword{User: "u", Password: secondHash}})
		equal(t, "with a replaced password", get(stream, `bucket_type:"t" bucket:"b"`), codes.Unauthenticated)
		return stream.SendMsg(nil)
	}), codes.OK)
	equal(t, "a call without a login", pipeline(never), codes.Unauthenticated)
}

func TestActsAreAuditedWithTheirOutcomes(t *testing.T) {
	for code, want := range map[codes.Code]audit.Outcome{
		codes.OK: audit.OK, codes.InvalidArgument: audit.Failed, codes.Unavailable: audit.Failed,
		codes.DeadlineExceeded: audit.Unknown, codes.Canceled: audit.Unknown, codes.Internal: audit.Unknown, codes.Unknown: audit.Unknown,
	} {
		e, outcome := newEnforced(t, account.Grant{Action: account.Administer}), status.Error(code, "")
		for _, method := range []string{ringdv1.Admin_Commit_FullMethodName, ringdv1.Admin_Plan_FullMethodName} {
			_, err := e.Unary(t.Context(), new(ringdv1.CommitRequest), &grpc.UnaryServerInfo{FullMethod: method}, func(context.Context, any) (any, error) { return nil, outcome })
			equal(t, method, status.Code(err), code)
		}
		for _, method := range []string{ringdv1.Admin_Repair_FullMethodName, ringdv1.Monitor_FollowEvents_FullMethodName} {
			e.open(method, new(ringdv1.RepairRequest), func(grpc.ServerStream) error { return outcome })
		}
		equal(t, code.String(), e.audited(), []string{fmt.Sprint("u Admin.Commit ", want), fmt.Sprint("u Admin.Repair ", want)})
	}
}

func TestAMethodWithoutARuleIsForNobody(t *testing.T) {
	e := newEnforced(t, account.Grant{Action: account.Administer})
	e.Exempt = []string{"/open.Service/"}
	for method, want := range map[string]codes.Code{"/open.Service/Do": codes.OK, "/open.Service2/Do": codes.Internal, "/ringd.v1.KV/New": codes.Internal} {
		_, err := e.Unary(t.Context(), nil, &grpc.UnaryServerInfo{FullMethod: method}, func(context.Context, any) (any, error) { return nil, nil })
		equal(t, method, status.Code(err), want)
		err = e.stream(nil, &wire{ctx: t.Context()}, &grpc.StreamServerInfo{FullMethod: method}, func(any, grpc.ServerStream) error { return nil })
		equal(t, method+" as a stream", status.Code(err), want)
	}
}

func needs(method string, r proto.Message) guard.Request {
	rule := must(request.RuleOf(method))
	return rule.Needs(r)
}

// Each request needs a grant for the bucket and the bucket type that it names, and for no other.
func TestWhatRequestsNeed(t *testing.T) {
	const named, key, inBucket, inType = `bucket_type:"t" bucket:"b"`, `key{bucket_type:"t" bucket:"b" key:"k"} `, `bucket "b" of type "t"`, `bucket type "t"`
	for _, c := range []struct {
		method  string
		request proto.Message
		want    string
	}{
		{"KV/Get", message[ringdv1.GetRequest](key), "read " + inBucket},
		{"KV/Get", message[ringdv1.GetRequest](`key{bucket:"b"}`), `read bucket "b" of type "default"`},
		{"KV/Get", new(ringdv1.GetRequest), `read bucket type "default"`},
		{"KV/Get", new(ringdv1.StatusRequest), "read everything"},
		{"KV/Put", message[ringdv1.PutRequest](key), "write " + inBucket},
		{"KV/Put", message[ringdv1.PutRequest](key + "if_match:true"), "write and read " + inBucket},
		{"KV/Delete", message[ringdv1.DeleteRequest](key), "write " + inBucket},
		{"DataTypes/Update", message[ringdv1.UpdateRequest](key + `changes{add:"x"}`), "write " + inBucket},
		{"DataTypes/Update", message[ringdv1.UpdateRequest](key + `changes{add:"x"} changes{clear:false} changes{add:"y"}`), "write and read " + inBucket},
		{"KV/ListKeys", message[ringdv1.ListKeysRequest](named), "list " + inBucket},
		{"KV/ListBuckets", message[ringdv1.ListBucketsRequest](`bucket_type:"t"`), "list a part of " + inType},
		{"Records/Scan", message[ringdv1.ScanRequest](named + ` cursor{bucket:"c"}`), "list and read " + inBucket},
		{"Records/Scan", message[ringdv1.ScanRequest](`bucket_type:"t" cursor{bucket:"b"}`), "list and read " + inType},
		{"Records/Restore", message[ringdv1.RestoreRequest](named), "write and read " + inBucket},
		{"Records/Restore", message[ringdv1.RestoreRequest](`bucket_type:"t" records{` + key + `}`), "write and read " + inType},
		{"Feeds/Changes", message[ringdv1.ChangesRequest](named), "list and read " + inBucket},
		{"Feeds/Changes", message[ringdv1.ChangesRequest](`bucket_type:"t"`), "list and read " + inType},
		{"Services/Call", message[ringdv1.CallRequest](`service:"s"`), `write bucket "s" of type "calls"`},
		{"Admin/UpdateBucketType", message[ringdv1.UpdateBucketTypeRequest](`bucket_type{name:"t"}`), "administer " + inType},
		{"Accounts/Revoke", message[ringdv1.RevokeRequest](`range{` + named + ` prefix:true}`), `administer the buckets of type "t" that begin with "b"`},
		{"Accounts/Grant", new(ringdv1.GrantRequest), "administer everything"},
		{"UserLimits/LimitUser", message[ringdv1.LimitUserRequest](`name:"u"`), "administer everything"},
		{"Accounts/RemoveUser", message[ringdv1.RemoveUserRequest](`name:"u"`), "administer everything"},
		{"Accounts/SetPassword", message[ringdv1.SetPasswordRequest](`name:"u"`), "administer everything, or be u"},
	} {
		r := needs("/ringd.v1."+c.method, c.request)
		when := func(condition bool, text string) string { return map[bool]string{true: text}[condition] }
		got := fmt.Sprint(r.Need.Action, when(r.Reveals != "", " and read"), when(r.Need.AnyPart, " a part of"), " ", r.Need.Range, when(r.Owner != "", ", or be "+r.Owner))
		if got != c.want || r.AnyUser {
			t.Errorf("%s %v: got %s, want %s", c.method, c.request, got, c.want)
		}
	}
	deleteGroup := needs(ringdv1.Feeds_DeleteGroup_FullMethodName, message[ringdv1.DeleteGroupRequest](named))
	equal(t, "the range of DeleteGroup", deleteGroup.Need.Range.String(), inBucket)
}
