package command

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/devcluster"
	"github.com/ringd/ringd/internal/feature/backup/backupfile"
	"github.com/ringd/ringd/service"
)

// tally returns a service that adds numbers. Its method "id" answers for a partition, and fails in the given one.
func tally() *service.Service[int] {
	s := service.Strict[int]("tally", service.Options{})
	service.Handle(s, "add", func(_ context.Context, e *service.Entity[int], n int) (int, error) {
		e.State += n
		return e.State, nil
	})
	service.Handle(s, "refuse", func(_ context.Context, _ *service.Entity[int], why string) (int, error) {
		return 0, &client.CallError{Code: "refused", Message: why}
	})
	service.HandleAll(s, "id", func(_ context.Context, p *service.Partition[int], failing *int) (int, error) {
		if failing != nil && *failing == p.ID() {
			return 0, &client.CallError{Message: "not\nnow"}
		}
		return 10 * p.ID(), nil
	}, func(a, b int) int { return a + b })
	return s
}

func TestCall(t *testing.T) {
	t.Parallel()
	cache := service.InMemory[int]("cache", service.Options{})
	service.Handle(cache, "get", func(_ context.Context, e *service.Entity[int], _ struct{}) (int, error) { return e.State, nil })
	member := startEmbedded(t, devcluster.Alike(1, tally(), cache))
	t.Run("entity", func(t *testing.T) {
		e := member.sub(t)
		const add = "call tally k add "
		e.prints("2\n", add+"2")
		e.prints("2\n", add)
		e.in = strings.NewReader("3\n")
		answer := parse(t, e.ok(words(add+"- -o json")...))
		if answer["result"] != 5.0 {
			t.Errorf("the answer is %v", answer)
		}
		e.prints("5\n", add+"3 --request-id", answer["request_id"].(string))
		e.prints("5\n", "call tally --base64 aw== add 0")
	})
	t.Run("error of the method", func(t *testing.T) {
		e := member.sub(t)
		e.fails(exit.Failed, `no\x1b[2J (code refused)`, words("call tally k refuse", `"no\u001b[2J"`)...)
		_, out, _ := e.run(words("call tally k refuse -o json")...)
		if got := parse(t, out)["error"].(map[string]any); got["service_code"] != "refused" {
			t.Errorf("the error is %v", got)
		}
	})
	t.Run("all partitions", func(t *testing.T) {
		e := member.sub(t)
		e.prints("0\t0\n1\t10\n2\t20\n3\t30\n4\t40\n5\t50\n6\t60\n7\t70\n", "call tally --all id")
		for output, want := range map[string]string{
			"table": "1\t10\n2\tmissing: the method returned an error: not\\nnow\n3\t30\n",
			"json":  `{"partition":1,"result":10}` + "\n" + `{"partition":2,"error":{"code":"failed",`,
		} {
			code, out, errOut := e.run(words("call tally --all id 2 -o", output)...)
			if code != exit.Failed || !strings.Contains(out, want) || !strings.Contains(errOut, "1 of 8 partitions are missing: [2]") {
				t.Errorf("exit code %d\n%s%s", code, out, errOut)
			}
		}
		if code, out, errOut := e.run(words("call tally --all nonsense")...); code == exit.OK || out != "" || !strings.Contains(errOut, "nonsense") {
			t.Errorf("an unknown method: exit code %d\n%s%s", code, out, errOut)
		}
	})
	t.Run("services are listed", func(t *testing.T) {
		const want = "service     cache on m1; states in memory\nservice     tally on m1; states in bucket type services\n"
		for _, command := range []string{"members", "status"} {
			if out := member.sub(t).ok(words(command)...); !strings.Contains(out, want) {
				t.Errorf("%s prints\n%s", command, out)
			}
		}
	})
}

func TestCallUsage(t *testing.T) {
	s := start(t)
	for line, says := range map[string]string{
		"s k":                        "SERVICE (KEY | --all) METHOD",
		"s k m {} --all":             "too many arguments",
		"s k m milk":                 "is not JSON",
		"s k m --delivery twice":     "use at-most-once",
		"s k m --request-id 01":      "32 hex digits",
		"s m --all --request-id 012": "request-id",
	} {
		s.fails(exit.Usage, says, words("call "+line)...)
	}
}

// A cluster of an earlier release may have had such a type, and its backup has to open.
func TestOnlyARestoreCreatesABucketTypeNamedCalls(t *testing.T) {
	e, dir := startEmbedded(t, devcluster.Alike(1)), t.TempDir()
	e.fails(exit.Usage, `"calls" is reserved`, words("bucket-type create calls")...)

	h := backupfile.Header{ID: "1", Number: 1, BucketTypes: backupfile.BucketTypes{{Name: "calls", N: 1}}}
	d, err := backupfile.OpenDir(dir)
	must(err)
	w, err := d.Begin(h)
	must(err)
	must(w.End(time.Time{}))
	_, err = d.Commit(h)
	must(err)
	d.Close()
	e.ok(words("restore", dir)...)
	e.ok(words("put phone 1 hello --bucket-type calls")...)
}
