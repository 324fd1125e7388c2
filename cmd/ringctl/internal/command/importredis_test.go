package command

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/ringd/ringd"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/devcluster"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/redistest"
)

func TestImportRedis(t *testing.T) {
	t.Parallel()
	cluster, err := devcluster.Start(t.Context(), devcluster.Config{
		Dir: t.TempDir(), Members: devcluster.Alike(1), Partitions: 8,
		Configure: func(c *ringd.Config) { c.Redis = "127.0.0.1:0" },
	})
	must(err)
	t.Cleanup(func() { must(cluster.Close()) })
	for name, test := range map[string]func(*session, *redistest.Conn){
		"types and expiries": importsRedisTypes, "failures": namesRedisFailures, "logins": logsInToRedis, "TLS": importsRedisOverTLS,
	} {
		t.Run(name, func(t *testing.T) {
			target := redistest.Dial(t, cluster.Member("m1").Endpoints().Redis)
			target.Talk("FLUSHALL => OK")
			test(&session{t: t, env: map[string]string{addrVariable: cluster.Addresses()[0]}}, target)
		})
	}
}

func importsRedisTypes(s *session, target *redistest.Conn) {
	address := redistest.StartRedis(s.t)
	source := redistest.Dial(s.t, address)
	source.Talk(`SET "\xff" "" => OK
		HSET hash b 1 a 2 => 2
		SADD set 2 1 => 2
		ZADD sorted 0.1 a -inf b => 2
		EXPIRE sorted 100900 => 1
		EVAL "for i = 1, 2500 do redis.call('RPUSH', 'list', i) end" 0 => nil
		SELECT 15 => OK
		EVAL "for i = 1, 300 do redis.call('SET', i, i) end" 0 => nil`)
	target.Talk("SET hash mine EX 1000 => OK")
	s.ok(words("settings set batch_max 100")...)

	if got := parse(s.t, s.ok("import", "redis://"+address, "-o", "json")); got["stored"] != 304.0 || got["kept"] != 1.0 {
		s.t.Errorf("the outcome is %v", got)
	}
	target.Talk(`EXISTS "\xff" => 1
		GET hash => mine
		SMEMBERS set => [1 2]
		TTL set => -1
		ZRANGE sorted 0 -1 WITHSCORES => [b -inf a 0.1]
		EXPIRE sorted 100000 GT => 0
		EXPIRE sorted 101000 LT => 0
		LLEN list => 2500
		LRANGE list 999 1000 => [1000 1001]
		SELECT 15 => OK
		DBSIZE => 300
		SET 7 mine GET => 7`)

	s.ok("import", "redis://"+address+"/0", "--overwrite")
	target.Talk("GET 7 => mine\nSELECT 0 => OK\nHGETALL hash => [b 1 a 2]\nTTL hash => -1\nLLEN list => 2500")
}

func namesRedisFailures(s *session, target *redistest.Conn) {
	address := redistest.StartRedis(s.t, "--databases", "20")
	s.fails(exit.Failed, "no keys were found", "import", "redis://"+address)
	s.ok("import", "redis://"+address, "--allow-empty")
	s.fails(exit.NotFound, "redis://HOST:PORT", "import", address)
	s.fails(exit.Usage, "has to look like", "import", "redis:/"+address)
	dump := filepath.Join(s.t.TempDir(), "dump.rdb")
	must(os.WriteFile(dump, []byte("REDIS0011\xfa\x09redis-ver"), 0o600))
	s.fails(exit.Failed, "start a redis-server", "import", dump)
	redistest.Dial(s.t, address).Talk(`SET fine 1 => OK
		XADD events 1-1 a b => 1-1
		PFADD visitors a => 1
		SETRANGE large 1100000 x => 1100001
		SETRANGE huge 40000000 x => 40000001
		SELECT 17 => OK
		SET far 1 => OK`)
	target.Talk("SET large mine => OK")

	file := filepath.Join(s.t.TempDir(), "errors")
	code, _, errOut := s.run("import", "redis://"+address, "--overwrite", "--errors", file)
	for _, want := range []string{
		"key events: .* stream", "key visitors: .* HyperLogLog", "key large: .*value_bytes_max", "key huge: .*value_bytes_max",
		"database 17: key far: .* 0 to 15", "5 of 6 keys were not copied",
	} {
		if code != exit.Failed || !regexp.MustCompile(want).MatchString(errOut) {
			s.t.Errorf("exit code %d, want a failure with %q:\n%s", code, want, errOut)
		}
	}
	if written, err := os.ReadFile(file); bytes.Count(written, []byte("\n")) != 5 {
		s.t.Errorf("the file of errors has %q, %v", written, err)
	}
	target.Talk("MGET fine large => [1 mine]\nDBSIZE => 2")
}

func logsInToRedis(s *session, target *redistest.Conn) {
	address := redistest.StartRedis(s.t, "--requirepass", "se#cret")
	redistest.Dial(s.t, address).Talk(`AUTH se#cret => OK
		ACL SETUSER reader on >word ~* +@read +multi +exec -memory => OK
		SET k v => OK`)
	s.fails(exit.Failed, "NOAUTH", "import", "redis://"+address)
	s.fails(exit.Usage, "--bucket is for files", "import", "redis://"+address, "--bucket", "b")
	for login, want := range map[string]exit.Code{":se#cret@": exit.Usage, ":nosecret@": exit.Failed} {
		if code, _, errOut := s.run("import", "redis://"+login+address); code != want || strings.Contains(errOut, "cret") {
			s.t.Errorf("%s: exit code %d, want %d and no password in %q", login, code, want, errOut)
		}
	}
	s.env["REDISCLI_AUTH"] = "se#cret"
	for _, login := range []string{":se%23cret@", "se%23cret@", "reader:word@", ""} {
		code, _, errOut := s.run("import", "redis://"+login+address)
		if leftOut := strings.Contains(errOut, "databases from 1 on are left out"); code != exit.OK || leftOut != (login == "reader:word@") {
			s.t.Errorf("%s: exit code %d: %s", login, code, errOut)
		}
		target.Talk("GETDEL k => v")
	}
}

func importsRedisOverTLS(s *session, target *redistest.Conn) {
	ca := proctest.NewCA(s.t)
	dir := ca.MemberDir("redis")
	address := redistest.StartRedis(s.t, "--port", "0", "--tls-port", "PORT",
		"--tls-ca-cert-file", dir+"/ca.crt", "--tls-cert-file", dir+"/tls.crt", "--tls-key-file", dir+"/tls.key")
	own, err := tls.LoadX509KeyPair(dir+"/tls.crt", dir+"/tls.key")
	must(err)
	config := &tls.Config{Certificates: []tls.Certificate{own}, RootCAs: x509.NewCertPool()}
	config.RootCAs.AddCert(ca.Cert)
	conn, err := tls.Dial("tcp", address, config)
	must(err)
	redistest.On(s.t, conn).Talk("SET k v => OK")

	s.fails(exit.Failed, "unknown authority", "import", "rediss://"+address)
	s.fails(exit.Failed, "rediss://", "import", "redis://"+address)
	s.fails(exit.Usage, "only for rediss://", "import", "redis://"+address, "--redis-tls-dir", dir)
	s.ok("import", "rediss://"+address, "--redis-tls-dir", ca.ClientDir("importer"))
	target.Talk("GET k => v")
}
