package rights_test

import (
	"bytes"
	"io"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/access/audit"
	"github.com/ringd/ringd/internal/format/lockrecord"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/replica/crdt"
)

func TestGrants(t *testing.T) {
	t.Parallel()
	s := startSecured(t)
	t.Run("items are refused alone", s.testItems)
	t.Run("a writer learns no value", s.testWriteOnly)
	t.Run("an overflow quotes no counter to a writer", s.testOverflow)
	t.Run("a hand-written lock reaches no further than the grant", s.testHandWrittenLock)
	t.Run("only an administrator restores beyond the limits", s.testRestoreBeyondLimits)
	t.Run("a listing hides other buckets", s.testListing)
	t.Run("a grant can't widen itself", s.testDelegation)
	t.Run("a pipeline follows roles", s.testOpenPipeline)
	t.Run("a stream ends with its grant", s.testOpenStream)
}

func (s securedMember) testItems(t *testing.T) {
	kv := ringdv1.NewKVClient(s.NewUser(t, "batcher", membertest.OneBucket("mine"), membertest.ToWrite))
	got, err := kv.BatchPut(t.Context(), &ringdv1.BatchPutRequest{Requests: []*ringdv1.PutRequest{
		{Key: membertest.KeyInBucket("mine")}, {Key: membertest.KeyInBucket("their\ns"), Value: []byte("a stored value")},
	}})
	expect.NoError(t, err)
	expect.NoError(t, membertest.ErrorOf(got.Results[0].Error))
	expect.Equal(t, "the second item", got.Results[1].Error.GetMessage(), `user "batcher" has no grant to write bucket "their\ns" of type "default"`)
	read, err := ringdv1.NewKVClient(s.Admin).Get(t.Context(), &ringdv1.GetRequest{Key: membertest.KeyInBucket("their\ns")})
	expect.NoError(t, err)
	expect.Equal(t, "the refused value is stored", read.Found, false)
	expect.Equal(t, "the audited object", s.Audited(t, "batcher", "KV.Put", audit.Denied).Object, `bucket "their\ns" of type "default"`)
	expect.Equal(t, "the audit log has the value", strings.Contains(s.AuditText(t), "a stored value"), false)
}

func (s securedMember) testRestoreBeyondLimits(t *testing.T) {
	restore := func(conn *grpc.ClientConn, ignoresLimits bool) error {
		record := &ringdv1.Record{Key: membertest.KeyInBucket("restored"), Siblings: []*ringdv1.Sibling{{Value: make([]byte, 1<<20+1)}}}
		got, err := ringdv1.NewRecordsClient(conn).Restore(t.Context(), &ringdv1.RestoreRequest{
			BucketType: record.Key.BucketType, Bucket: record.Key.Bucket, Records: []*ringdv1.Record{record}, IgnoreSizeLimits: ignoresLimits,
		})
		expect.NoError(t, err)
		return membertest.ErrorOf(got.Results[0].Error)
	}
	owner := s.NewUser(t, "restorer", membertest.OneBucket("restored"), ringdv1.Action_ACTION_ADMINISTER)
	expect.Says(t, restore(owner, true), "value_bytes_max")
	expect.Says(t, restore(s.Admin, false), "value_bytes_max")
	expect.NoError(t, restore(s.Admin, true))
}

func (s securedMember) testWriteOnly(t *testing.T) {
	ctx, key, conn := t.Context(), membertest.KeyInBucket("inbox"), s.NewUser(t, "writer", membertest.OneBucket("inbox"), membertest.ToWrite)
	kv := ringdv1.NewKVClient(conn)
	clearing := []*ringdv1.Change{{Change: &ringdv1.Change_Clear{Clear: true}}}
	for _, err := range []error{
		expect.ErrOf(kv.Put(ctx, &ringdv1.PutRequest{Key: key, Return: ringdv1.PutRequest_RETURN_BODY})),
		expect.ErrOf(kv.Put(ctx, &ringdv1.PutRequest{Key: key, Return: ringdv1.PutRequest_RETURN_HEAD})),
		expect.ErrOf(kv.Put(ctx, &ringdv1.PutRequest{Key: key, IfAbsent: true})),
		expect.ErrOf(kv.Put(ctx, &ringdv1.PutRequest{Key: key, IfMatch: true})),
		expect.ErrOf(kv.Delete(ctx, &ringdv1.DeleteRequest{Key: key, IfMatch: true})),
		expect.ErrOf(ringdv1.NewDataTypesClient(conn).Update(ctx, &ringdv1.UpdateRequest{Key: key, Changes: clearing})),
	} {
		expect.RefusedWith(t, err, codes.PermissionDenied, `no grant to read bucket "inbox"`)
	}
	for _, c := range []struct {
		conn *grpc.ClientConn
		want uint32
	}{{s.Admin, 1}, {conn, 0}} {
		put, err := ringdv1.NewKVClient(c.conn).Put(ctx, &ringdv1.PutRequest{Key: key})
		expect.NoError(t, err)
		expect.Equal(t, "the count of siblings", put.SiblingCount, c.want)
	}
}

func (s securedMember) testOverflow(t *testing.T) {
	counters := &ringdv1.BucketType{Name: "counters", Data: ringdv1.DataKind_DATA_KIND_COUNTER}
	expect.NoError(t, expect.ErrOf(ringdv1.NewAdminClient(s.Admin).CreateBucketType(t.Context(), &ringdv1.CreateBucketTypeRequest{BucketType: counters})))
	increment := func(conn *grpc.ClientConn) error {
		return expect.ErrOf(ringdv1.NewDataTypesClient(conn).Update(t.Context(), &ringdv1.UpdateRequest{
			Key:     &ringdv1.Key{BucketType: "counters", Bucket: []byte("b"), Key: []byte("k")},
			Changes: []*ringdv1.Change{{Change: &ringdv1.Change_Increment{Increment: crdt.DeltaMax}}},
		}))
	}
	wait.Until(t, "the counter is full", func() bool {
		err := increment(s.Admin)
		return err != nil && strings.Contains(err.Error(), "the counter is at")
	})
	expect.Says(t, increment(s.NewUser(t, "counter", &ringdv1.Range{BucketType: "counters"}, membertest.ToWrite)), "Only a user who may read")
}

func (s securedMember) testHandWrittenLock(t *testing.T) {
	ctx, strict := t.Context(), &ringdv1.BucketType{Name: "locks", Strict: true}
	expect.NoError(t, expect.ErrOf(ringdv1.NewAdminClient(s.Admin).CreateBucketType(ctx, &ringdv1.CreateBucketTypeRequest{BucketType: strict})))
	own := &ringdv1.Key{BucketType: "locks", Bucket: []byte("own"), Key: []byte("k")}
	other := &ringdv1.Key{BucketType: "locks", Bucket: []byte("other"), Key: []byte("k")}
	conn := s.NewUser(t, "lock-writer", &ringdv1.Range{BucketType: "locks", Bucket: own.Bucket}, membertest.ToWrite)
	kv, lease := ringdv1.NewKVClient(conn), lockrecord.Lease{ID: "a hand-written lease", Token: 1 << 60}
	put := func(k *ringdv1.Key) error {
		return expect.ErrOf(kv.Put(ctx, &ringdv1.PutRequest{Key: k, ContentType: lockrecord.ContentType, Metadata: lease.Metadata()}))
	}
	expect.NoError(t, put(own))
	expect.RefusedWith(t, put(other), codes.PermissionDenied, "grant")
	renewal := &ringdv1.RenewLockRequest{Key: own, LeaseId: lease.ID, Token: lease.Token}
	expect.RefusedWith(t, expect.ErrOf(ringdv1.NewLocksClient(conn).Renew(ctx, renewal)), codes.PermissionDenied, "grant")

	expect.NoError(t, expect.ErrOf(kv.Delete(ctx, &ringdv1.DeleteRequest{Key: own})))
	for _, k := range []*ringdv1.Key{own, other} {
		next, err := ringdv1.NewLocksClient(s.Admin).Acquire(ctx, &ringdv1.AcquireLockRequest{Key: k})
		expect.NoError(t, err)
		expect.Equal(t, "the made-up token has raised later ones", next.Token >= lease.Token, false)
	}
}

func (s securedMember) testListing(t *testing.T) {
	for _, bucket := range []string{"app", "app-1", "app-2", "zz-hidden"} {
		expect.NoError(t, expect.ErrOf(ringdv1.NewKVClient(s.Admin).Put(t.Context(), &ringdv1.PutRequest{Key: membertest.KeyInBucket(bucket)})))
	}
	conn := s.NewUser(t, "lister", &ringdv1.Range{BucketType: "default", Bucket: []byte("app-"), Prefix: true}, membertest.ToList)
	stream, err := ringdv1.NewKVClient(conn).ListBuckets(t.Context(), &ringdv1.ListBucketsRequest{})
	expect.NoError(t, err)
	page, err := stream.Recv()
	expect.NoError(t, err)
	expect.Equal(t, "the buckets", string(bytes.Join(page.Buckets, []byte(" "))), "app-1 app-2")
	expect.Equal(t, "the cursor names a hidden bucket", bytes.Contains(page.Cursor, []byte("hidden")), false)
	stream, err = ringdv1.NewKVClient(conn).ListBuckets(t.Context(), &ringdv1.ListBucketsRequest{Cursor: page.Cursor})
	expect.NoError(t, err)
	expect.Equal(t, "the listing after the cursor", expect.ErrOf(stream.Recv()), io.EOF)
}

func (s securedMember) testDelegation(t *testing.T) {
	lead := ringdv1.NewAccountsClient(s.NewUser(t, "lead", &ringdv1.Range{BucketType: "default", Bucket: []byte("team-"), Prefix: true}, membertest.ToAdminister))
	grant := func(on *ringdv1.Range) error {
		return expect.ErrOf(lead.Grant(t.Context(), &ringdv1.GrantRequest{User: "lead", Actions: []ringdv1.Action{membertest.ToRead}, Range: on}))
	}
	expect.NoError(t, grant(membertest.OneBucket("team-a")))
	expect.Equal(t, "the audited object", s.Audited(t, "lead", "Accounts.Grant", audit.OK).Object,
		`user="lead" actions=[ACTION_READ] range={bucket_type="default" bucket="team-a"}`)
	for _, wider := range []*ringdv1.Range{
		nil, {}, {BucketType: "default"}, {Bucket: []byte("team-a")}, {BucketType: "default", Bucket: []byte("team"), Prefix: true},
	} {
		expect.RefusedWith(t, grant(wider), codes.PermissionDenied, "no grant to administer")
	}
}

func (s securedMember) testOpenPipeline(t *testing.T) {
	ctx := t.Context()
	stream, err := ringdv1.NewKVClient(s.NewUser(t, "piper", nil)).Pipeline(ctx)
	expect.NoError(t, err)
	get := func() error {
		one := &ringdv1.PipelineRequest{Request: &ringdv1.PipelineRequest_Get{Get: &ringdv1.GetRequest{Key: membertest.KeyInBucket("b")}}}
		expect.NoError(t, stream.Send(&ringdv1.PipelineRequests{Requests: []*ringdv1.PipelineRequest{one}}))
		answers, err := stream.Recv()
		expect.NoError(t, err)
		return membertest.ErrorOf(answers.Responses[0].GetError())
	}
	expect.NoError(t, expect.ErrOf(s.Accounts.CreateRole(ctx, &ringdv1.CreateRoleRequest{Name: "r"})))
	expect.NoError(t, expect.ErrOf(s.Accounts.Grant(ctx, &ringdv1.GrantRequest{Role: "r", Actions: []ringdv1.Action{membertest.ToRead}, Range: membertest.OneBucket("b")})))
	expect.RefusedWith(t, get(), codes.PermissionDenied, "no grant to read")
	expect.NoError(t, expect.ErrOf(s.Accounts.GrantRole(ctx, &ringdv1.GrantRoleRequest{User: "piper", Role: "r"})))
	expect.NoError(t, get())
	expect.NoError(t, expect.ErrOf(s.Accounts.RevokeRole(ctx, &ringdv1.RevokeRoleRequest{User: "piper", Role: "r"})))
	expect.RefusedWith(t, get(), codes.PermissionDenied, "no grant to read")
	expect.NoError(t, expect.ErrOf(s.Accounts.RemoveUser(ctx, &ringdv1.RemoveUserRequest{Name: "piper"})))
	expect.RefusedWith(t, get(), codes.Unauthenticated, "there is no such user")
}

func (s securedMember) testOpenStream(t *testing.T) {
	for i := range byte(6) { // Each sibling is a response of its own.
		put := &ringdv1.PutRequest{Key: membertest.KeyInBucket("large"), Value: bytes.Repeat([]byte{i}, 600<<10)}
		expect.NoError(t, expect.ErrOf(ringdv1.NewKVClient(s.Admin).Put(t.Context(), put)))
	}
	s.NewUser(t, "slow", membertest.OneBucket("large"), membertest.ToRead)
	// With a small window, the member can't send far ahead of the client.
	conn, err := grpc.NewClient(s.Endpoints().GRPC, grpc.WithStaticStreamWindowSize(64<<10), grpc.WithTransportCredentials(proctest.Credentials(t, s.DirOf(t, "slow"))))
	expect.NoError(t, err)
	defer conn.Close()
	stream, err := ringdv1.NewKVClient(conn).GetInParts(t.Context(), &ringdv1.GetRequest{Key: membertest.KeyInBucket("large")})
	expect.NoError(t, err)
	expect.NoError(t, expect.ErrOf(stream.Recv()))
	expect.NoError(t, expect.ErrOf(s.Accounts.Revoke(t.Context(), &ringdv1.RevokeRequest{User: "slow", Actions: []ringdv1.Action{membertest.ToRead}, Range: membertest.OneBucket("large")})))
	for err == nil {
		_, err = stream.Recv()
	}
	expect.RefusedWith(t, err, codes.PermissionDenied, "no grant to read")
}
