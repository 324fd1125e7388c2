package command

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/internal/format/resp"
	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/redistest"
)

func TestImportRedis(t *testing.T) {
	t.Parallel()
	cluster := startWithRedisPort(t)
	for name, test := range map[string]func(*session, *redistest.Conn){
		"types and expiries": importsRedisTypes, "failures": namesRedisFailures, "logins": logsInToRedis, "TLS": importsRedisOverTLS,
		"large keys": importsLargeRedisKeys, "streams": importsRedisStreams, "mixed sizes": importsRedisKeysOfMixedSizes,
		"running consumers": noticesRedisConsumers, "fields that expire": refusesExpiringFields,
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

func importsLargeRedisKeys(s *session, target *redistest.Conn) {
	address := redistest.StartRedis(s.t)
	source := redistest.Dial(s.t, address)
	addMany(s.t, source, "RPUSH list", "%02000d", 1200)
	addMany(s.t, source, "HSET {tag}hash", "%[1]d %04000[1]d", 600)
	addMany(s.t, source, "SADD a}set", "%04000d", 600)
	addMany(s.t, source, "ZADD sorted", "%[1]d.5 %04000[1]d", 600)
	source.Talk("SETRANGE text 1500000 x => 1500001\nEXPIRE list 100900 => 1")
	target.Talk("SET sorted mine EX 1000 => OK")
	s.ok("import", "redis://"+address)
	target.Talk("GET sorted => mine\nDBSIZE => 5\nEXPIRE list 100000 GT => 0\nEXPIRE list 101000 LT => 0")
	source.Talk("MOVE sorted 1 => 1\nSELECT 1 => OK")
	s.ok("import", "redis://"+address+"/1")
	sameReplies(s.t, target, redistest.Dial(s.t, address), "LRANGE list 0 -1; HLEN {tag}hash; HGET {tag}hash 599; TTL {tag}hash; SCARD a}set; GET text")
	target.Talk("SELECT 1 => OK\nZREMRANGEBYRANK sorted 0 9 => 10")
	s.ok("import", "redis://"+address+"/1", "--overwrite")
	sameReplies(s.t, target, source, "DBSIZE; ZRANGE sorted 0 -1 WITHSCORES")
}

func importsRedisStreams(s *session, target *redistest.Conn) {
	address := redistest.StartRedis(s.t)
	source := redistest.Dial(s.t, address)
	source.Talk(`EVAL "for i = 1, 700 do redis.call('XADD', 'long', i .. '-1', 'a', i, 'b', string.rep('x', 1000)) end" 0 => nil
		XGROUP CREATE long workers 0 => OK
		XGROUP CREATE long idle $ => OK
		XGROUP CREATECONSUMER long workers lazy => 1
		EVAL "redis.call('XREADGROUP', 'GROUP', 'workers', 'ann', 'COUNT', 30, 'STREAMS', 'long', '>')" 0 => nil
		XCLAIM long workers bob 0 7-1 IDLE 500000 RETRYCOUNT 5 JUSTID => [7-1]
		XACK long workers 2-1 => 1
		XDEL long 700-1 => 1
		XGROUP CREATE empty g 0 MKSTREAM => OK
		XADD short 5-5 k v => 5-5
		EXPIRE short 100900 => 1`)
	s.ok("import", "redis://"+address)
	sameReplies(s.t, target, source, "DBSIZE; XRANGE long - +; XINFO GROUPS long; XPENDING long workers; XADD long 700-1 k v; XINFO GROUPS empty; "+
		"XRANGE short - +; EXPIRE short 101000 LT; XGROUP CREATECONSUMER long workers lazy; XAUTOCLAIM long workers eve 400000 0 JUSTID")
	if pending := target.Call("XPENDING", "long", "workers", "7-1", "7-1", "1").Elements; len(pending) != 1 || pending[0].Elements[3].Integer != 5 {
		s.t.Errorf("the entry that was delivered five times: %v", pending)
	}
}

// Without Redis' estimate, the list seems short. Its first pages say nothing about the large elements at its end either.
func importsRedisKeysOfMixedSizes(s *session, target *redistest.Conn) {
	address := redistest.StartRedis(s.t, "--databases", "32")
	source := redistest.Dial(s.t, address)
	source.Talk(`ACL SETUSER default -memory => OK
		SELECT 17 => OK
		EVAL "for i = 1, 3000 do redis.call('RPUSH', 'jobs', i) end" 0 => nil
		EVAL "for i = 1, 340 do redis.call('RPUSH', 'jobs', string.rep('x', 100000)) end" 0 => nil
		EVAL "redis.call('XADD', 'bulky', '*', 'f', string.rep('x', 34e6))" 0 => nil`)
	s.fails(exit.Failed, "key bulky: ", "import", "redis://"+address)
	target.Talk("SELECT 17 => OK")
	sameReplies(s.t, target, source, "LLEN jobs; LRANGE jobs 2990 3010")
}

func noticesRedisConsumers(s *session, target *redistest.Conn) {
	address := redistest.StartRedis(s.t)
	consumer := redistest.Dial(s.t, address)
	consumer.Talk("XADD jobs 1-1 k v => 1-1 \n XGROUP CREATE jobs g 0 => OK")
	// The consumer reads just before the import asks what is pending.
	relay := relayRedis(s.t, address, func(command []string) []string {
		if command[0] == "XPENDING" {
			consumer.Do("XREADGROUP GROUP g ann STREAMS jobs >")
		}
		return command
	})
	s.fails(exit.Failed, "stop its consumers", "import", "redis://"+relay)
	target.Talk("DBSIZE => 0")
}

// relayRedis returns an address that passes one connection on to a Redis, with each command as change returns it.
func relayRedis(t *testing.T, address string, change func(command []string) []string) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(err)
	var relay sync.WaitGroup
	t.Cleanup(func() {
		listener.Close()
		relay.Wait()
	})
	relay.Go(func() {
		importer, err := listener.Accept()
		if err != nil {
			return
		}
		defer importer.Close()
		source, err := net.Dial("tcp", address)
		must(err)
		defer source.Close()
		relay.Go(func() { _, _ = io.Copy(importer, source) })
		for commands := resp.NewReader(importer); ; {
			command, err := commands.Command(resp.Limits{ArgumentsMax: 1 << 20, BytesMax: 1 << 30})
			if err != nil {
				return
			}
			fmt.Fprint(source, redistest.Command(change(command)...))
		}
	})
	return listener.Addr().String()
}

// Debian's Redis is too old for HTTL, so a script answers in its place, by the names of the fields.
func refusesExpiringFields(s *session, target *redistest.Conn) {
	const httl = `local known, ttls = {expiring = 15, vanished = -2}, {}
		for i = 4, #ARGV do ttls[i-3] = known[ARGV[i]] or -1 end
		return ttls`
	address := redistest.StartRedis(s.t)
	source := redistest.Dial(s.t, address)
	addMany(s.t, source, "HSET large", "%[1]d %04000[1]d", 600)
	addMany(s.t, source, "HSET bulky", "%[1]d %04000[1]d", 600)
	source.Talk(`HSET tokens laptop a expiring b => 2
		HSET raced laptop a vanished b => 2
		HSET session vanished a => 1
		EXPIRE session 100000 => 1
		HSET large expiring a => 1
		HSET plain state expiring => 1
		SADD set expiring => 1`)
	relay := relayRedis(s.t, address, func(command []string) []string {
		if command[0] == "HTTL" {
			return append([]string{"EVAL", httl, "0"}, command[1:]...)
		}
		return command
	})
	_, _, errOut := s.run("import", "redis://"+relay)
	mentions(s.t, errOut, "key tokens: the hash has fields that expire", "key large: the hash has fields that expire",
		"key raced: a field has expired", "3 of 7 keys were not copied")
	target.Talk("EXISTS plain set bulky => 3\nDBSIZE => 3")
}

func namesRedisFailures(s *session, target *redistest.Conn) {
	address := redistest.StartRedis(s.t, "--databases", "40")
	s.fails(exit.Failed, "no keys were found", "import", "redis://"+address)
	s.ok("import", "redis://"+address, "--allow-empty")
	s.fails(exit.NotFound, "redis://HOST:PORT", "import", address)
	s.fails(exit.Usage, "has to look like", "import", "redis:/"+address)
	dump := filepath.Join(s.t.TempDir(), "dump.rdb")
	must(os.WriteFile(dump, []byte("REDIS0011\xfa\x09redis-ver"), 0o600))
	s.fails(exit.Failed, "start a redis-server", "import", dump)
	redistest.Dial(s.t, address).Talk(`SET fine 1 => OK
		PFADD visitors a => 1
		SETRANGE large 17000000 x => 17000001
		SETRANGE huge 40000000 x => 40000001
		EVAL "for i = 1, 8 do redis.call('RPUSH', 'bulky', string.rep('x', i * 150000)) end" 0 => nil
		SELECT 33 => OK
		SET far 1 => OK`)
	target.Talk("MSET large mine bulky mine => OK")

	file := filepath.Join(s.t.TempDir(), "errors")
	code, _, errOut := s.run("import", "redis://"+address, "--overwrite", "--errors", file, "--timeout", "1m")
	for _, want := range []string{
		"key bulky: .*value_bytes_max", "key visitors: .* HyperLogLog", "key large: .*limit for a string", "key huge: .*limit for a string",
		"database 33: key far: .* 0 to 31", "5 of 6 keys were not copied",
	} {
		if code != exit.Failed || !regexp.MustCompile(want).MatchString(errOut) {
			s.t.Errorf("exit code %d, want a failure with %q:\n%s", code, want, errOut)
		}
	}
	if written, err := os.ReadFile(file); bytes.Count(written, []byte("\n")) != 5 {
		s.t.Errorf("the file of errors has %q, %v", written, err)
	}
	target.Talk("MGET fine large bulky => [1 mine mine]\nDBSIZE => 3")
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
