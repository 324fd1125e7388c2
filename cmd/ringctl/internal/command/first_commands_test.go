package command

import (
	"os"
	"path"
	"strings"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
)

func TestCommandsWaitForAStartingMember(t *testing.T) {
	detail := &ringdv1.ErrorDetail{Code: int32(codes.Unavailable), Field: "starting", Message: "other words"}
	refusal, err := status.New(codes.Unavailable, detail.Message).WithDetails(detail)
	must(err)
	var refusalsLeft atomic.Int32
	s := startReal(t, grpc.StreamInterceptor(func(server any, stream grpc.ServerStream, info *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
		if method := path.Base(info.FullMethod); method != "Status" && method != "Ring" && refusalsLeft.Add(-1) >= 0 {
			return refusal.Err()
		}
		return handle(server, stream)
	}))
	s.ok("put", "b", "alice", "milk")
	for _, c := range []struct {
		typed    string
		refusals int32
		prints   string
	}{
		{"export --bucket b", 3, "milk"},
		{"keys b", 10, "alice"},
		{"bucket-type create locks --strict", 3, "locks"},
		{"lock acquire deploy --ttl 1m", 3, ""},
		{"verify", 3, ""},
	} {
		refusalsLeft.Store(c.refusals)
		if code, out, errOut := s.run(words(c.typed)...); code != exit.OK || !strings.Contains(out, c.prints) {
			t.Errorf("ringctl %s: exit code %d\n%s%s", c.typed, code, out, errOut)
		}
	}
	refusalsLeft.Store(1 << 30)
	for _, typed := range []string{"export --bucket b", "verify"} {
		s.withFakeClock(func(s *session) {
			s.fails(exit.Unavailable, "wait longer with --timeout", strings.Fields(typed+" --timeout 1s")...)
		})
	}
}

func TestAddrWithAnotherPort(t *testing.T) {
	s := startReal(t)
	at := s.member.member.cluster.Member("m1").Endpoints()
	s.fails(exit.Unavailable, at.HTTP+" is an HTTP port; give --addr the member's gRPC port", "status", "--addr", at.HTTP)
	s.fails(exit.Unavailable, "may be the Redis port; give --addr the member's gRPC port", "status", "--addr", at.Redis)
	s.ok("members", "--addr", at.HTTP+","+s.member.address)
}

func TestBackupRefusesMistypedCommands(t *testing.T) {
	s := startReal(t)
	t.Chdir(t.TempDir())
	write(t, "file", "text")
	for typed, says := range map[string]string{
		"backup verfy":      `use "ringctl backup verify", or ./verfy`,
		"backup varefy dir": `use "ringctl backup verify"`,
		"backup lsit":       `use "ringctl backup list"`,
		"backup INIT":       `use "ringctl backup init"`,
		"backup nwo":        `use "ringctl backup now"`,
		"backup check":      "is not a command of backup",
		"backup restroe":    "is not a command of backup",
		"backup dir verify": "ringctl backup verify dir",
		"backup --to dir":   `give the path as an argument: "ringctl backup [URL | DIR | -]"`,
		"restore --from x":  `give the path as an argument: "ringctl restore`,
	} {
		s.fails(exit.Usage, says, words(typed)...)
	}
	s.fails(exit.Failed, `file is not a directory; name one, or use "ringctl backup - > FILE"`, "backup", "file")
	if all, _ := os.ReadDir("."); len(all) != 1 {
		t.Errorf("the refused commands have left %v", all)
	}
	for _, dir := range []string{"./verfy", "verfy", "nov", "list2", "store"} {
		s.ok("backup", dir)
	}
}

func TestDeleteRefusesListsInOtherFormats(t *testing.T) {
	s := startReal(t)
	for _, key := range []string{"a", "b", "ab"} {
		s.ok("put", "b", key, "v")
	}
	for _, c := range []struct{ list, flags, says string }{
		{s.ok("keys", "b", "--null"), "", "add --null"},
		{s.ok("keys", "b"), "--null", "leave out --null"},
		{s.ok("keys", "b", "--values"), "", "without --values"},
		{s.ok("keys", "b", "-o", "json"), "", "without -o json"},
		{s.ok("keys", "b", "--values", "-o", "json"), "", "without -o json"},
		{s.ok("export", "--bucket", "b"), "", "is JSON"},
		{"[\n  \"a\"\n]\n", "", "is JSON"},
		{"a\x00b\x00", "", "add --null"},
		{"\xff\xfex\x00a\x00\n\x00", "--null", "leave out --null"},
		{"a\nj\xfcrgen\n", "", "line 2 of stdin is not UTF-8"},
		{"a\rb\r", "", "LF or CRLF"},
		{"a \n", "", "ends with a blank"},
	} {
		s.in = strings.NewReader(c.list)
		s.fails(exit.Failed, c.says, strings.Fields("delete b --stdin "+c.flags)...)
	}
	if n := s.member.keys("b"); n != 3 {
		t.Errorf("%d of 3 keys are left", n)
	}
}

func TestDeleteReadsSavedListsAndOddKeys(t *testing.T) {
	s := startReal(t)
	deletesAll := func(list string, flags ...string) {
		t.Helper()
		s.in = strings.NewReader(list)
		s.ok(append(words("delete b --stdin"), flags...)...)
		if left := s.member.listed("default", "b"); len(left) > 0 {
			t.Errorf("the list %q has left %q", list, left)
		}
	}
	for _, list := range []string{"\ufeffa\r\n\r\nü", "\xff\xfea\x00\r\x00\n\x00\xfc\x00", "\xfe\xff\x00a\x00\n\x00\xfc\x00\n"} {
		s.ok("put", "b", "a", "v")
		s.ok("put", "b", "ü", "v")
		deletesAll(list)
	}
	for _, flags := range [][]string{nil, {"--null"}} {
		for _, key := range []string{`{"key":"a"}`, `{"id":1}`, "{", "a\tb", "a\n", " a ", `"a"`, "\xff\xfea"} {
			s.ok("put", "b", key, "v")
		}
		deletesAll(s.ok(append(words("keys b"), flags...)...), flags...)
	}
}

func TestStagingSeveralMembers(t *testing.T) {
	s := start(t)
	for _, verb := range []string{"join", "leave"} {
		if out := s.ok(verb, "node1", "node2"); !strings.Contains(out, verb+" node1") || !strings.Contains(out, verb+" node2") {
			t.Errorf("ringctl %s:\n%s", verb, out)
		}
	}
	s.fails(exit.Usage, `run "ringctl remove NAME" for each`, "remove", "node1", "node2")
}
