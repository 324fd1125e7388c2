package rights_test

import (
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/internal/access/audit"
	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/testing/expect"
	"github.com/ringd/ringd/internal/testing/membertest"
	"github.com/ringd/ringd/internal/testing/redistest"
	"github.com/ringd/ringd/internal/testing/wait"
)

// overRedis carries the operations that the Redis port shares with other routes. TestRedisRights has its own ones.
func overRedis(t *testing.T, v *testCaller, op membertest.Operation) error {
	line, ok := map[string]string{"Topics.Publish": "PUBLISH b m", "Topics.Subscribe": "SUBSCRIBE b", "Admin.Status": "INFO"}[op.Name]
	if !ok {
		return membertest.ErrNotCarried
	}
	switch reply := v.DialRedis(t, v.Endpoints().Redis, v.user).Do(line); {
	case strings.HasPrefix(reply, "-NOAUTH"):
		return status.Error(codes.Unauthenticated, reply)
	case strings.HasPrefix(reply, "-NOPERM"):
		return status.Error(codes.PermissionDenied, reply)
	case strings.HasPrefix(reply, "-"), reply == redistest.Closed:
		return status.Error(codes.Internal, reply)
	}
	return nil
}

func TestRedisRights(t *testing.T) {
	t.Parallel()
	s := startSecured(t)
	as := func(t *testing.T, user string) *redistest.Conn { return s.DialRedis(t, s.Endpoints().Redis, user) }
	database := &ringdv1.Range{BucketType: "redis", Bucket: []byte("0")}
	s.NewUser(t, "nobody", nil)
	s.NewUser(t, "reader", database, membertest.ToRead)
	s.NewUser(t, "editor", database, membertest.ToRead, membertest.ToWrite)
	s.NewUser(t, "listener", &ringdv1.Range{BucketType: "$topics", Bucket: []byte("open")}, membertest.ToRead)
	as(t, "admin").Talk("SET k v => OK")

	t.Run("logins", func(t *testing.T) {
		redistest.Dial(t, s.Endpoints().Redis).Talk("PING => -ERR this member requires TLS...")
		login := `AUTH admin "` + membertest.AdminPassword + `"`
		as(t, "").Talk(`
			HELLO 3 => -NOAUTH HELLO must...
			SET k ` + strings.Repeat("x", 9000) + ` => -NOAUTH...
			HELLO 3 ` + login + ` => {...proto 3...}
			AUTH wrong => -WRONGPASS...
			ACL WHOAMI => admin
			RESET => RESET
			GET k => -NOAUTH...`)
		s.Audited(t, "default", "Redis.Login", audit.Unauthenticated)
		s.DialRedis(t, s.Endpoints().RedisSentinel, "").Talk("SENTINEL masters => -NOAUTH... \n" + login + " => OK \n SENTINEL replicas ringd => []")
		as(t, "editor").Talk("SET large " + strings.Repeat("x", 9000) + " => OK")
		expect.Equal(t, "another user's connection is listed", strings.Contains(as(t, "reader").Do("CLIENT LIST"), "editor"), false)
	})
	t.Run("every command", func(t *testing.T) {
		stranger := as(t, "")
		for _, row := range command.All() {
			if !row.Is(command.BeforeLogin) {
				stranger.Talk(membertest.LeastRedisCommand(row) + " => -...NOAUTH Authentication required.")
			}
		}
		for user, has := range map[string]command.Rights{"nobody": 0, "reader": command.ReadRight, "editor": command.ReadRight | command.WriteRight} {
			c := as(t, user)
			for _, row := range command.All() {
				if row.Rights&^has == 0 {
					continue
				}
				if reply := c.Do(membertest.LeastRedisCommand(row)); !strings.HasPrefix(reply, "-NOPERM") {
					t.Errorf("%s as %s: %s", row.Name, user, reply)
				}
			}
		}
	})
	t.Run("counts of keys", func(t *testing.T) {
		s.NewUser(t, "lister", database, membertest.ToRead, membertest.ToList)
		admin := as(t, "admin")
		admin.Talk("SELECT 1 => OK \n SET other v => OK")
		wait.Until(t, "the count of keys", func() bool { return strings.Contains(admin.Do("INFO keyspace"), "db1:keys=1,expires=0,avg_ttl=0") })
		for user, want := range map[string]int{"reader": 0, "lister": 1, "admin": 2} {
			expect.Equal(t, "the databases in the INFO of "+user, strings.Count(as(t, user).Do("INFO"), ":keys="), want)
		}
	})
	t.Run("pipelines and transactions", func(t *testing.T) {
		as(t, "reader").Talk("GET k => v \n DEL k => -NOPERM... \n GET k => v")
		as(t, "editor").Talk(`
			MULTI => OK
			DEL k => QUEUED
			KEYS * => QUEUED
			EXEC => -NOPERM...
			MULTI => OK
			DEL k => QUEUED
			PUBLISH secret news => QUEUED
			EXEC => -NOPERM...
			MULTI => OK
			DEL k => QUEUED
			SELECT 1 => QUEUED
			GET k => QUEUED
			EXEC => -NOPERM...
			COPY k k DB 1 => -NOPERM...
			GETSET k w => v
			SELECT 1 => OK
			GET k => -NOPERM...`)
	})
	t.Run("waiters", func(t *testing.T) {
		s.NewUser(t, "worker", database, membertest.ToRead, membertest.ToWrite)
		worker, admin := as(t, "worker"), as(t, "admin")
		id := worker.Do("CLIENT ID")
		worker.Send("BLPOP jobs 0")
		wait.Until(t, "a waiter", func() bool { return strings.Contains(admin.Do("INFO clients"), "blocked_clients:1") })
		as(t, "reader").Talk("BLPOP jobs 0 => -NOPERM... \n CLIENT UNBLOCK " + id + " => 0")
		expect.NoError(t, expect.ErrOf(s.Accounts.Revoke(t.Context(), &ringdv1.RevokeRequest{User: "worker", Actions: []ringdv1.Action{membertest.ToWrite}, Range: database})))
		admin.Talk("RPUSH jobs job => 1")
		worker.Expect("-NOPERM...")
		admin.Talk("LPOP jobs => job")
	})
	t.Run("channels and revocation", func(t *testing.T) {
		listener, other, admin := as(t, "listener"), as(t, "listener"), as(t, "admin")
		as(t, "admin").Talk("SUBSCRIBE secret open => ... => ...")
		listener.Talk(`
			PUBSUB CHANNELS => [open]
			PUBSUB NUMSUB secret => -NOPERM...
			SUBSCRIBE open secret => -NOPERM...
			PSUBSCRIBE * => [psubscribe * 1]`)
		admin.Talk("PUBLISH secret a => 2 \n PUBLISH open b => 2")
		listener.Expect("[pmessage * open b]")
		other.Talk("PING => PONG")
		expect.NoError(t, expect.ErrOf(s.Accounts.RemoveUser(t.Context(), &ringdv1.RemoveUserRequest{Name: "listener"})))
		other.Talk("PING => -NOAUTH...")
		admin.Do("PUBLISH open c")
		listener.Expect(redistest.Closed)
	})
}
