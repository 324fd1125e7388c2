package libraries

import (
	"net"
	"os/exec"
	"strings"
	"testing"
)

// run runs one of Redis' programs against the first member. Its output has to contain want, and no warning.
func run(t *testing.T, program, args, input, want string) {
	t.Helper()
	host, port, _ := net.SplitHostPort(addresses(t, "REDIS_PORTS")[0])
	cmd := exec.CommandContext(t.Context(), program, append([]string{"-h", host, "-p", port}, strings.Fields(args)...)...)
	cmd.Stdin = strings.NewReader(input)
	if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), want) || strings.Contains(string(out), "WARNING") {
		t.Errorf("%s %s: %v\n%s\nwant %q", program, args, err, out, want)
	}
}

func TestRedisCLI(t *testing.T) {
	run(t, "redis-cli", "--pipe", strings.Repeat("INCR piped\r\n", 5000), "errors: 0, replies: 5000")
	run(t, "redis-cli", "", "MULTI\nGET piped\nHSET user name Ada\nEXEC\n", "5000\n1\n")
	run(t, "redis-cli", "-3 --no-raw HGETALL user", "", `1# "name" => "Ada"`)
	run(t, "redis-cli", "--scan --pattern pip*", "", "piped\n")
	run(t, "redis-cli", "--bigkeys", "", "1 strings with 4 bytes")
}

func TestRedisBenchmark(t *testing.T) {
	run(t, "redis-benchmark", "--dbnum 4 -q -c 4 -n 80 -P 4", "", "MSET (10 keys): ")
	run(t, "redis-cli", "-n 4 EXISTS counter:__rand_int__ myhash mylist", "", "3\n")
}
