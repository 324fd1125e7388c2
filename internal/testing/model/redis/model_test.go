package redis

import (
	"strings"
	"testing"
	"time"

	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/feature/redis/keyset"
	"github.com/ringd/ringd/internal/testing/model/explore"
)

// A bug is a rule that is taken out. The empty one is none.
type bug string

// A label names a step of a model.
type label struct {
	actor  string
	action string
}

func (l label) String() string { return l.actor + " " + l.action }

func idOf(key string) keyset.ID { return keyset.Of(command.Key{Name: key}) }

func worldAt(elapsed time.Duration) keyset.Environment {
	now := time.Unix(1, 0).Add(elapsed)
	return keyset.Environment{Earliest: now, Latest: now, BytesMax: 1 << 10}
}

func must[T any](result T, err error) T {
	if err != nil {
		panic(err)
	}
	return result
}

// decode returns a keyset. The empty text is one that does not exist.
func decode(stored string) *keyset.Keyset {
	if stored == "" {
		return new(keyset.Keyset)
	}
	return must(keyset.Decode([]byte(stored), nil))
}

func stepOf(line string) keyset.Step { return keyset.Step{Commands: [][]string{strings.Fields(line)}} }

// run executes a command on the keyset of a key, without a runner.
func run(g *keyset.Keyset, key, line string) keyset.Result {
	d := keyset.Draft{Environment: worldAt(0), Keysets: keyset.Only(idOf(key), g)}
	return d.Try(0, new(stepOf(line)), 1<<10)
}

// holding returns a stored keyset with one key.
func holding(key, value string) string {
	g := new(keyset.Keyset)
	run(g, key, "set "+key+" "+value)
	return string(g.Encode())
}

// checkModel explores a model as it is, and with each bug.
func checkModel(t *testing.T, bugs []bug, explored func(bug) explore.Result) {
	t.Parallel()
	r := explored("")
	if t.Logf("%d states, %d steps deep", r.States, r.Depth); r.Violation != nil {
		t.Fatal(r.Violation)
	}
	for _, b := range bugs {
		if r := explored(b); r.Violation == nil {
			t.Errorf("not found: %s", b)
		} else {
			t.Logf("%s: %.100q", b, r.Violation)
		}
	}
}
