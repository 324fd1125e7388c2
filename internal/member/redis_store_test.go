package member

import (
	"bytes"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/account"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/access/audit"
	"github.com/ringd/ringd/internal/feature/redis/script"
	"github.com/ringd/ringd/internal/member/coordinator"
	"github.com/ringd/ringd/internal/request"
	"github.com/ringd/ringd/internal/testing/wait"
	"github.com/ringd/ringd/quorum"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
)

// redisRequestOf returns one transaction. Semicolons separate its commands, and spaces their arguments.
func redisRequestOf(lines string) *ringdv1.RedisRequest {
	transaction := new(ringdv1.RedisTransaction)
	for line := range strings.SplitSeq(lines, ";") {
		transaction.Commands = append(transaction.Commands, &ringdv1.RedisCommand{Arguments: bytes.Fields([]byte(line))})
	}
	return &ringdv1.RedisRequest{Transactions: []*ringdv1.RedisTransaction{transaction}}
}

func wordsOf(r *ringdv1.RedisResponse, err error) string {
	if err != nil {
		return err.Error()
	}
	return r.Results[0].Error.GetMessage() + strings.Join(strings.Fields(string(bytes.Join(r.Results[0].Replies, nil))), " ")
}

// executeAt returns the replies to a transaction in RESP3, with spaces for line breaks, or its error.
func executeAt(t *testing.T, m *Member, lines string) string {
	return wordsOf(request.As[*ringdv1.RedisResponse](m.core.Open(request.Program).Do(t.Context(), redisRequestOf(lines))))
}

// executeInTime does what executeAt does, but sends the transaction again if the member has run out of time or has too much load.
// It also reports whether such an earlier attempt may have been applied.
func executeInTime(t *testing.T, m *Member, lines string) (replies string, wasUnknown bool) {
	t.Helper()
	wait.Until(t, "the member answers in time", func() bool {
		r, err := request.As[*ringdv1.RedisResponse](m.core.Open(request.Program).Do(t.Context(), redisRequestOf(lines)))
		replies = wordsOf(r, err)
		var failure *ringdv1.ErrorDetail
		if err != nil {
			failure = request.Detail(err)
		} else {
			failure = r.Results[0].Error
		}
		switch failure.GetCode() {
		case request.CodeUnknownOutcome, request.CodeUnavailable, request.CodeOverloaded:
			t.Logf("%.20s: %s", lines, replies)
			wasUnknown = wasUnknown || failure.GetMaybeApplied()
			return false
		}
		return true
	})
	return replies, wasUnknown
}

func awaitRedisType(t *testing.T, members ...*Member) {
	for _, m := range members {
		wait.Until(t, "the type for Redis exists", func() bool { return executeAt(t, m, "exists k") == ":0" })
	}
}

// The test is not parallel: its RENAME writes a large value several times within the two seconds of one call. Beside other
// clusters, under the race detector, each message would wait for a processor too long.
func TestRedisCommandsOnThreeMembers(t *testing.T) {
	members := startCluster(t, 3).members
	awaitRedisType(t, members...)
	var clients sync.WaitGroup
	for _, m := range members {
		clients.Go(func() {
			for range 10 {
				executeAt(t, m, "incr n")
				executeAt(t, m, "decr from; incr to")
			}
		})
	}
	clients.Wait()
	large := strings.Repeat("x", 300<<10)
	set, _ := executeInTime(t, members[1], "set large "+large)
	equal(t, "SET of a large value", set, "+OK")
	renamed, wasUnknown := executeInTime(t, members[2], "rename large moved; strlen moved")
	if wasRenamedBefore := wasUnknown && renamed == "-ERR no such key :307200"; !wasRenamedBefore {
		equal(t, "RENAME with STRLEN of a large value", renamed, "+OK :307200")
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
		equal(t, fmt.Sprintf("%.40s", c[0]), executeAt(t, members[i%3], c[0]), c[1])
	}
}

// A runner that was frozen must not create a keyset whose receipts may be gone by now.
func TestRunnersProposeNothingAfterTheirDeadline(t *testing.T) {
	t.Parallel()
	m := startCluster(t, 1).members[0]
	awaitRedisType(t, m)
	w := replica.Write{Key: replica.Key{Type: state.RedisType, Bucket: "0", Key: "k"}, IfAbsent: true, Request: causal.RequestID{1}}
	lead := func(deadline time.Time) error {
		return errOf(coordinator.Await(func(done func(quorum.Result, error)) { redisAdapter{m}.BeginLead(w, deadline, done) }))
	}
	failsWith(t, "a late write", lead(time.Now().Add(-time.Second)), replica.KindUnknown)
	w.Request = causal.RequestID{2}
	must(t, lead(time.Now().Add(time.Minute)))
}

func TestRedisKeysInABackup(t *testing.T) {
	t.Parallel()
	m := startCluster(t, 1).members[0]
	awaitRedisType(t, m)
	equal(t, "the writes", executeAt(t, m, "mset {t}a 1 {t}b 2 gone secret"), "+OK")
	equal(t, "the deletion", executeAt(t, m, "getdel gone"), "$6 secret")
	session, backup := m.core.Open(request.Program), &ringdv1.RestoreRequest{BucketType: state.RedisType}
	for p := range uint32(m.State().Ring.Partitions()) {
		page, err := request.As[*ringdv1.ScanResponse](session.Do(t.Context(), &ringdv1.ScanRequest{BucketType: state.RedisType, Partition: p}))
		must(t, err)
		backup.Records = append(backup.Records, page.Records...)
	}
	equal(t, "records", len(backup.Records), 1)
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
		executeAt(t, m, c.before)
		backup.Overwrite = c.overwrite
		restored, err := request.As[*ringdv1.RestoreResponse](session.Do(t.Context(), backup))
		must(t, err)
		equal(t, "the outcome after "+c.before, restored.Results[0].Outcome, c.outcome)
		equal(t, "the keys after "+c.before, executeAt(t, m, "mget {t}a {t}b {t}c"), c.after)
	}
}

func TestAUserFlushesNoOtherUsersScripts(t *testing.T) {
	t.Parallel()
	s := startSecured(t)
	users := map[string]*grpc.ClientConn{"admin": s.as(t, "admin")}
	for _, name := range []string{"shop", "reports"} {
		users[name] = s.newUser(t, name, &ringdv1.Range{BucketType: state.RedisType}, toRead, toWrite, toList)
		must(t, errOf(s.accounts.Grant(t.Context(), &ringdv1.GrantRequest{User: name, Actions: []ringdv1.Action{toWrite}, Range: &ringdv1.Range{BucketType: account.ScriptsType}})))
	}
	awaitRedisType(t, s.Member)
	as := func(user, lines string) string {
		return wordsOf(ringdv1.NewRedisClient(users[user]).Execute(t.Context(), redisRequestOf(lines)))
	}
	exist := "script exists"
	for _, source := range []string{"return(1)", "return(2)", "return(3)", "return(4)", "return(5)"} {
		exist += " " + script.Digest(source)
	}
	as("shop", "script load return(1); script load return(3); eval return(4) 1 k")
	as("reports", "script load return(2); script load return(3)")
	as("reports", "eval return(4) 1 k")
	must(t, errOf(s.Write(t.Context(), replica.Write{ // as earlier releases store a script
		Key: replica.Key{Type: state.RedisType, Bucket: "scripts", Key: script.Digest("return(5)")}, Value: []byte("return(5)"), Request: causal.RequestID{1},
	})))
	equal(t, "another user's script", as("reports", "evalsha "+script.Digest("return(1)")+" 0"), ":1")
	equal(t, "an earlier release's script", as("reports", "evalsha "+script.Digest("return(5)")+" 0"), ":5")
	for _, c := range [][2]string{
		{"reports", "*5 :1 :0 :1 :1 :1"},
		{"admin", "*5 :1 :0 :0 :0 :0"},
		{"shop", "*5 :0 :0 :0 :0 :0"},
	} {
		equal(t, "the flush of "+c[0], as(c[0], "script flush"), "+OK")
		equal(t, "the scripts after it", as(c[0], exist), c[1])
	}
}

func TestGrantsOfRedisCommands(t *testing.T) {
	t.Parallel()
	s := startSecured(t)
	database := &ringdv1.Range{BucketType: state.RedisType, Bucket: []byte("0")}
	users := map[string]*grpc.ClientConn{
		"reader": s.newUser(t, "reader", database, toRead), "writer": s.newUser(t, "writer", database, toRead, toWrite),
		"lister": s.newUser(t, "lister", database, toRead, toWrite, toList), "coder": s.newUser(t, "coder", database, toRead, toWrite),
	}
	must(t, errOf(s.accounts.Grant(t.Context(), &ringdv1.GrantRequest{User: "coder", Actions: []ringdv1.Action{toWrite}, Range: &ringdv1.Range{BucketType: account.ScriptsType}})))
	awaitRedisType(t, s.Member)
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
		if got := wordsOf(ringdv1.NewRedisClient(users[c[0]]).Execute(t.Context(), redisRequestOf(c[1]))); !strings.Contains(got, c[2]) {
			t.Errorf("%s as %s: got %s, want %s", c[1], c[0], got, c[2])
		}
	}
	refusedWith(t, errOf(ringdv1.NewRedisClient(users["writer"]).Execute(t.Context(), &ringdv1.RedisRequest{Database: 1})), codes.PermissionDenied, "read")
	s.audited(t, "lister", "Redis.Flush", audit.OK)
	s.audited(t, "lister", "Redis.Flush", audit.Denied)
	s.audited(t, "coder", "Redis.Execute", audit.Denied)
}
