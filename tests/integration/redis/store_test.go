package redis_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/access/audit"
	"github.com/ringd/ringd/internal/feature/redis/script"
	"github.com/ringd/ringd/internal/request"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// The test is not parallel: its RENAME writes a large value several times within the two seconds of one call. Beside other
// clusters, under the race detector, each message would wait for a processor too long.
func TestRedisCommandsOnThreeMembers(t *testing.T) {
	members := membertest.StartCluster(t, 3).Members
	membertest.AwaitRedisType(t, members...)
	var clients sync.WaitGroup
	for _, m := range members {
		clients.Go(func() {
			for range 10 {
				membertest.Redis(t, m, "incr n")
				membertest.Redis(t, m, "decr from; incr to")
			}
		})
	}
	clients.Wait()
	large := strings.Repeat("x", 300<<10)
	set, _ := membertest.RedisInTime(t, members[1], "set large "+large)
	expect.Equal(t, "SET of a large value", set, "+OK")
	renamed, wasUnknown := membertest.RedisInTime(t, members[2], "rename large moved; strlen moved")
	if wasRenamedBefore := wasUnknown && renamed == "-ERR no such key :307200"; !wasRenamedBefore {
		expect.Equal(t, "RENAME with STRLEN of a large value", renamed, "+OK :307200")
	}
	for i, c := range [][2]string{
		{"mget n from to", "*3 $2 30 $3 -30 $2 30"},
		{"dbsize", ":4"},
		{"scan 0 match mo*", "*2 $1 0 *1 $5 moved"},
		{"script load return(1)", "$40 " + script.Digest("return(1)")},
		{"evalsha " + script.Digest("return(1)") + " 1 n", ":1"},
		{"flushall", "+OK"},
		{"randomkey", "_"},
	} {
		expect.Equal(t, fmt.Sprintf("%.40s", c[0]), membertest.Redis(t, members[i%3], c[0]), c[1])
	}
}

func TestRedisKeysInABackup(t *testing.T) {
	t.Parallel()
	m := membertest.StartCluster(t, 1).Members[0]
	membertest.AwaitRedisType(t, m)
	expect.Equal(t, "the writes", membertest.Redis(t, m, "mset {t}a 1 {t}b 2 gone secret"), "+OK")
	expect.Equal(t, "the deletion", membertest.Redis(t, m, "getdel gone"), "$6 secret")
	session, backup := m.Core.Open(request.Program), &ringdv1.RestoreRequest{BucketType: state.RedisType}
	for p := range uint32(m.State().Ring.Partitions()) {
		page, err := request.As[*ringdv1.ScanResponse](session.Do(t.Context(), &ringdv1.ScanRequest{BucketType: state.RedisType, Partition: p}))
		expect.NoError(t, err)
		backup.Records = append(backup.Records, page.Records...)
	}
	expect.Equal(t, "records", len(backup.Records), 1)
	for _, c := range []struct {
		before    string
		overwrite bool
		outcome   ringdv1.RestoreResponse_Outcome
		after     string
	}{
		{"set {t}a 1", false, ringdv1.RestoreResponse_EQUAL, "*3 $1 1 $1 2 _"},
		{"flushdb", false, ringdv1.RestoreResponse_WRITTEN, "*3 $1 1 $1 2 _"},
		{"mset {t}a 7 {t}c 8", false, ringdv1.RestoreResponse_KEPT, "*3 $1 7 $1 2 $1 8"},
		{"del {t}b", false, ringdv1.RestoreResponse_WRITTEN, "*3 $1 7 $1 2 $1 8"},
		{"ping", true, ringdv1.RestoreResponse_WRITTEN, "*3 $1 1 $1 2 $1 8"},
		{"ping", true, ringdv1.RestoreResponse_EQUAL, "*3 $1 1 $1 2 $1 8"},
	} {
		membertest.Redis(t, m, c.before)
		backup.Overwrite = c.overwrite
		restored, err := request.As[*ringdv1.RestoreResponse](session.Do(t.Context(), backup))
		expect.NoError(t, err)
		expect.Equal(t, "the outcome after "+c.before, restored.Results[0].Outcome, c.outcome)
		expect.Equal(t, "the keys after "+c.before, membertest.Redis(t, m, "mget {t}a {t}b {t}c"), c.after)
	}
}

func TestAUserFlushesNoOtherUsersScripts(t *testing.T) {
	t.Parallel()
	s := membertest.StartSecured(t)
	users := map[string]*grpc.ClientConn{"admin": s.As(t, "admin")}
	for _, name := range []string{"shop", "reports"} {
		users[name] = s.NewUser(t, name, &ringdv1.Range{BucketType: state.RedisType}, membertest.ToRead, membertest.ToWrite, membertest.ToList)
		expect.NoError(t, expect.ErrOf(s.Accounts.Grant(t.Context(), &ringdv1.GrantRequest{User: name, Actions: []ringdv1.Action{membertest.ToWrite}, Range: &ringdv1.Range{BucketType: account.ScriptsType}})))
	}
	membertest.AwaitRedisType(t, s.Member)
	as := func(user, lines string) string {
		return membertest.RedisWords(ringdv1.NewRedisClient(users[user]).Execute(t.Context(), membertest.RedisRequestOf(lines)))
	}
	exist := "script exists"
	for _, source := range []string{"return(1)", "return(2)", "return(3)", "return(4)", "return(5)"} {
		exist += " " + script.Digest(source)
	}
	as("shop", "script load return(1); script load return(3); eval return(4) 1 k")
	as("reports", "script load return(2); script load return(3)")
	as("reports", "eval return(4) 1 k")
	expect.NoError(t, expect.ErrOf(s.Write(t.Context(), replica.Write{ // as earlier releases store a script
		Key: replica.Key{Type: state.RedisType, Bucket: "scripts", Key: script.Digest("return(5)")}, Value: []byte("return(5)"), Request: causal.RequestID{1},
	})))
	expect.Equal(t, "another user's script", as("reports", "evalsha "+script.Digest("return(1)")+" 0"), ":1")
	expect.Equal(t, "an earlier release's script", as("reports", "evalsha "+script.Digest("return(5)")+" 0"), ":5")
	for _, c := range [][2]string{
		{"reports", "*5 :1 :0 :1 :1 :1"},
		{"admin", "*5 :1 :0 :0 :0 :0"},
		{"shop", "*5 :0 :0 :0 :0 :0"},
	} {
		expect.Equal(t, "the flush of "+c[0], as(c[0], "script flush"), "+OK")
		expect.Equal(t, "the scripts after it", as(c[0], exist), c[1])
	}
}

func TestGrantsOfRedisCommands(t *testing.T) {
	t.Parallel()
	s := membertest.StartSecured(t)
	database := &ringdv1.Range{BucketType: state.RedisType, Bucket: []byte("0")}
	users := map[string]*grpc.ClientConn{
		"reader": s.NewUser(t, "reader", database, membertest.ToRead), "writer": s.NewUser(t, "writer", database, membertest.ToRead, membertest.ToWrite),
		"lister": s.NewUser(t, "lister", database, membertest.ToRead, membertest.ToWrite, membertest.ToList), "coder": s.NewUser(t, "coder", database, membertest.ToRead, membertest.ToWrite),
	}
	expect.NoError(t, expect.ErrOf(s.Accounts.Grant(t.Context(), &ringdv1.GrantRequest{User: "coder", Actions: []ringdv1.Action{membertest.ToWrite}, Range: &ringdv1.Range{BucketType: account.ScriptsType}})))
	membertest.AwaitRedisType(t, s.Member)
	for _, c := range [][3]string{
		{"writer", "set k 1", "+OK"},
		{"reader", "get k; del k", "no grant to write"},
		{"reader", "select 0; del k", "no grant to write"},
		{"writer", "keys *", "no grant to list"},
		{"writer", "flushdb", "no grant to list"},
		{"writer", "move k 1", "-NOPERM"},
		{"writer", "select 1; get k", `no grant to read bucket "1"`},
		{"writer", "get k; publish news hello", "no grant to write topic"},
		{"lister", "eval return(1) 0", "no grant to write scripts"},
		{"lister", "select 0; script flush", "no grant to write scripts"},
		{"lister", "flushall", "no grant to read bucket type"},
		{"coder", "eval return(redis.call('keys','*')) 1 k", "no permissions"},
		{"coder", "eval return(redis.call('publish','news','hello')) 1 k", "No permissions"},
		{"coder", "eval return(redis.call('incr','k')) 1 k", ":2"},
		{"reader", "get k", "$1 2"},
		{"lister", "flushdb", "+OK"},
	} {
		if got := membertest.RedisWords(ringdv1.NewRedisClient(users[c[0]]).Execute(t.Context(), membertest.RedisRequestOf(c[1]))); !strings.Contains(got, c[2]) {
			t.Errorf("%s as %s: got %s, want %s", c[1], c[0], got, c[2])
		}
	}
	expect.RefusedWith(t, expect.ErrOf(ringdv1.NewRedisClient(users["writer"]).Execute(t.Context(), &ringdv1.RedisRequest{Database: 1})), codes.PermissionDenied, "read")
	s.Audited(t, "lister", "Redis.Flush", audit.OK)
	s.Audited(t, "lister", "Redis.Flush", audit.Denied)
	s.Audited(t, "coder", "Redis.Execute", audit.Denied)
}
