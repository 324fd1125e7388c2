package member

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
	kv := ringdv1.NewKVClient(s.newUser(t, "batcher", oneBucket("mine"), toWrite))
	got, err := kv.BatchPut(t.Context(), &ringdv1.BatchPutRequest{Requests: []*ringdv1.PutRequest{
		{Key: keyInBucket("mine")}, {Key: keyInBucket("their\ns"), Value: []byte("a stored value")},
	}})
	must(t, err)
	must(t, errorOf(got.Results[0].Error))
	equal(t, "the second item", got.Results[1].Error.GetMessage(), `user "batcher" has no grant to write bucket "their\ns" of type "default"`)
	read, err := ringdv1.NewKVClient(s.admin).Get(t.Context(), &ringdv1.GetRequest{Key: keyInBucket("their\ns")})
	must(t, err)
	equal(t, "the refused value is stored", read.Found, false)
	equal(t, "the audited object", s.audited(t, "batcher", "KV.Put", audit.Denied).Object, `bucket "their\ns" of type "default"`)
	equal(t, "the audit log has the value", strings.Contains(s.auditText(t), "a stored value"), false)
}

func (s securedMember) testRestoreBeyondLimits(t *testing.T) {
	restore := func(conn *grpc.ClientConn, ignoresLimits bool) error {
		record := &ringdv1.Record{Key: keyInBucket("restored"), Siblings: []*ringdv1.Sibling{{Value: make([]byte, 1<<20+1)}}}
		got, err := ringdv1.NewRecordsClient(conn).Restore(t.Context(), &ringdv1.RestoreRequest{
			BucketType: record.Key.BucketType, Bucket: record.Key.Bucket, Records: []*ringdv1.Record{record}, IgnoreSizeLimits: ignoresLimits,
		})
		must(t, err)
		return errorOf(got.Results[0].Error)
	}
	owner := s.newUser(t, "restorer", oneBucket("restored"), ringdv1.Action_ACTION_ADMINISTER)
	says(t, restore(owner, true), "value_bytes_max")
	says(t, restore(s.admin, false), "value_bytes_max")
	must(t, restore(s.admin, true))
}

func (s securedMember) testWriteOnly(t *testing.T) {
	ctx, key, conn := t.Context(), keyInBucket("inbox"), s.newUser(t, "writer", oneBucket("inbox"), toWrite)
	kv := ringdv1.NewKVClient(conn)
	clearing := []*ringdv1.Change{{Change: &ringdv1.Change_Clear{Clear: true}}}
	for _, err := range []error{
		errOf(kv.Put(ctx, &ringdv1.PutRequest{Key: key, Return: ringdv1.PutRequest_RETURN_BODY})),
		errOf(kv.Put(ctx, &ringdv1.PutRequest{Key: key, Return: ringdv1.PutRequest_RETURN_HEAD})),
		errOf(kv.Put(ctx, &ringdv1.PutRequest{Key: key, IfAbsent: true})),
		errOf(kv.Put(ctx, &ringdv1.PutRequest{Key: key, IfMatch: true})),
		errOf(kv.Delete(ctx, &ringdv1.DeleteRequest{Key: key, IfMatch: true})),
		errOf(ringdv1.NewDataTypesClient(conn).Update(ctx, &ringdv1.UpdateRequest{Key: key, Changes: clearing})),
	} {
		refusedWith(t, err, codes.PermissionDenied, `no grant to read bucket "inbox"`)
	}
	for _, c := range []struct {
		conn *grpc.ClientConn
		want uint32
	}{{s.admin, 1}, {conn, 0}} {
		put, err := ringdv1.NewKVClient(c.conn).Put(ctx, &ringdv1.PutRequest{Key: key})
		must(t, err)
		equal(t, "the count of siblings", put.SiblingCount, c.want)
	}
}

func (s securedMember) testOverflow(t *testing.T) {
	counters := &ringdv1.BucketType{Name: "counters", Data: ringdv1.DataKind_DATA_KIND_COUNTER}
	must(t, errOf(ringdv1.NewAdminClient(s.admin).CreateBucketType(t.Context(), &ringdv1.CreateBucketTypeRequest{BucketType: counters})))
	increment := func(conn *grpc.ClientConn) error {
		return errOf(ringdv1.NewDataTypesClient(conn).Update(t.Context(), &ringdv1.UpdateRequest{
			Key:     &ringdv1.Key{BucketType: "counters", Bucket: []byte("b"), Key: []byte("k")},
			Changes: []*ringdv1.Change{{Change: &ringdv1.Change_Increment{Increment: crdt.DeltaMax}}},
		}))
	}
	wait.Until(t, "the counter is full", func() bool {
		err := increment(s.admin)
		return err != nil && strings.Contains(err.Error(), "the counter is at")
	})
	says(t, increment(s.newUser(t, "counter", &ringdv1.Range{BucketType: "counters"}, toWrite)), "Only a user who may read")
}

func (s securedMember) testHandWrittenLock(t *testing.T) {
	ctx, strict := t.Context(), &ringdv1.BucketType{Name: "locks", Strict: true}
	must(t, errOf(ringdv1.NewAdminClient(s.admin).CreateBucketType(ctx, &ringdv1.CreateBucketTypeRequest{BucketType: strict})))
	own := &ringdv1.Key{BucketType: "locks", Bucket: []byte("own"), Key: []byte("k")}
	other := &ringdv1.Key{BucketType: "locks", Bucket: []byte("other"), Key: []byte("k")}
	conn := s.newUser(t, "lock-writer", &ringdv1.Range{BucketType: "locks", Bucket: own.Bucket}, toWrite)
	kv, lease := ringdv1.NewKVClient(conn), lockrecord.Lease{ID: "a hand-written lease", Token: 1 << 60}
	put := func(k *ringdv1.Key) error {
		return errOf(kv.Put(ctx, &ringdv1.PutRequest{Key: k, ContentType: lockrecord.ContentType, Metadata: lease.Metadata()}))
	}
	must(t, put(own))
	refusedWith(t, put(other), codes.PermissionDenied, "grant")
	renewal := &ringdv1.RenewLockRequest{Key: own, LeaseId: lease.ID, Token: lease.Token}
	refusedWith(t, errOf(ringdv1.NewLocksClient(conn).Renew(ctx, renewal)), codes.PermissionDenied, "grant")

	must(t, errOf(kv.Delete(ctx, &ringdv1.DeleteRequest{Key: own})))
	for _, k := range []*ringdv1.Key{own, other} {
		next, err := ringdv1.NewLocksClient(s.admin).Acquire(ctx, &ringdv1.AcquireLockRequest{Key: k})
		must(t, err)
		equal(t, "the made-up token has raised later ones", next.Token >= lease.Token, false)
	}
}

func (s securedMember) testListing(t *testing.T) {
	for _, bucket := range []string{"app", "app-1", "app-2", "zz-hidden"} {
		must(t, errOf(ringdv1.NewKVClient(s.admin).Put(t.Context(), &ringdv1.PutRequest{Key: keyInBucket(bucket)})))
	}
	conn := s.newUser(t, "lister", &ringdv1.Range{BucketType: "default", Bucket: []byte("app-"), Prefix: true}, toList)
	stream, err := ringdv1.NewKVClient(conn).ListBuckets(t.Context(), &ringdv1.ListBucketsRequest{})
	must(t, err)
	page, err := stream.Recv()
	must(t, err)
	equal(t, "the buckets", string(bytes.Join(page.Buckets, []byte(" "))), "app-1 app-2")
	equal(t, "the cursor names a hidden bucket", bytes.Contains(page.Cursor, []byte("hidden")), false)
	stream, err = ringdv1.NewKVClient(conn).ListBuckets(t.Context(), &ringdv1.ListBucketsRequest{Cursor: page.Cursor})
	must(t, err)
	equal(t, "the listing after the cursor", errOf(stream.Recv()), io.EOF)
}

func (s securedMember) testDelegation(t *testing.T) {
	lead := ringdv1.NewAccountsClient(s.newUser(t, "lead", &ringdv1.Range{BucketType: "default", Bucket: []byte("team-"), Prefix: true}, toAdminister))
	grant := func(on *ringdv1.Range) error {
		return errOf(lead.Grant(t.Context(), &ringdv1.GrantRequest{User: "lead", Actions: []ringdv1.Action{toRead}, Range: on}))
	}
	must(t, grant(oneBucket("team-a")))
	equal(t, "the audited object", s.audited(t, "lead", "Accounts.Grant", audit.OK).Object,
		`user="lead" actions=[ACTION_READ] range={bucket_type="default" bucket="team-a"}`)
	for _, wider := range []*ringdv1.Range{
		nil, {}, {BucketType: "default"}, {Bucket: []byte("team-a")}, {BucketType: "default", Bucket: []byte("team"), Prefix: true},
	} {
		refusedWith(t, grant(wider), codes.PermissionDenied, "no grant to administer")
	}
}

func (s securedMember) testOpenPipeline(t *testing.T) {
	ctx := t.Context()
	stream, err := ringdv1.NewKVClient(s.newUser(t, "piper", nil)).Pipeline(ctx)
	must(t, err)
	get := func() error {
		one := &ringdv1.PipelineRequest{Request: &ringdv1.PipelineRequest_Get{Get: &ringdv1.GetRequest{Key: keyInBucket("b")}}}
		must(t, stream.Send(&ringdv1.PipelineRequests{Requests: []*ringdv1.PipelineRequest{one}}))
		answers, err := stream.Recv()
		must(t, err)
		return errorOf(answers.Responses[0].GetError())
	}
	must(t, errOf(s.accounts.CreateRole(ctx, &ringdv1.CreateRoleRequest{Name: "r"})))
	must(t, errOf(s.accounts.Grant(ctx, &ringdv1.GrantRequest{Role: "r", Actions: []ringdv1.Action{toRead}, Range: oneBucket("b")})))
	refusedWith(t, get(), codes.PermissionDenied, "no grant to read")
	must(t, errOf(s.accounts.GrantRole(ctx, &ringdv1.GrantRoleRequest{User: "piper", Role: "r"})))
	must(t, get())
	must(t, errOf(s.accounts.RevokeRole(ctx, &ringdv1.RevokeRoleRequest{User: "piper", Role: "r"})))
	refusedWith(t, get(), codes.PermissionDenied, "no grant to read")
	must(t, errOf(s.accounts.RemoveUser(ctx, &ringdv1.RemoveUserRequest{Name: "piper"})))
	refusedWith(t, get(), codes.Unauthenticated, "there is no such user")
}

func (s securedMember) testOpenStream(t *testing.T) {
	for i := range byte(6) { // Each sibling is a response of its own.
		put := &ringdv1.PutRequest{Key: keyInBucket("large"), Value: bytes.Repeat([]byte{i}, 600<<10)}
		must(t, errOf(ringdv1.NewKVClient(s.admin).Put(t.Context(), put)))
	}
	s.newUser(t, "slow", oneBucket("large"), toRead)
	// With a small window, the member can't send far ahead of the client.
	conn, err := grpc.NewClient(s.Endpoints().GRPC, grpc.WithStaticStreamWindowSize(64<<10), grpc.WithTransportCredentials(proctest.Credentials(t, s.dirOf(t, "slow"))))
	must(t, err)
	defer conn.Close()
	stream, err := ringdv1.NewKVClient(conn).GetInParts(t.Context(), &ringdv1.GetRequest{Key: keyInBucket("large")})
	must(t, err)
	must(t, errOf(stream.Recv()))
	must(t, errOf(s.accounts.Revoke(t.Context(), &ringdv1.RevokeRequest{User: "slow", Actions: []ringdv1.Action{toRead}, Range: oneBucket("large")})))
	for err == nil {
		_, err = stream.Recv()
	}
	refusedWith(t, err, codes.PermissionDenied, "no grant to read")
}
