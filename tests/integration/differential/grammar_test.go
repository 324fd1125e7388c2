package differential

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/ringd/ringd/internal/feature/redis/command"
	"github.com/ringd/ringd/internal/format/resp"
)

// A grammar has the alternatives of each rule. testdata/grammar.txt describes its syntax.
type grammar map[string][][]string

// readLines returns the lines of a file in testdata, without comments and empty lines.
func readLines(t *testing.T, name, comment string) []string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", name))
	if err != nil {
		t.Fatal(err)
	}
	return slices.DeleteFunc(strings.Split(string(text), "\n"), func(line string) bool {
		return line == "" || strings.HasPrefix(line, comment)
	})
}

func readGrammar(t *testing.T, file string) grammar {
	t.Helper()
	g := grammar{}
	for _, line := range readLines(t, file, "#") {
		name, alternatives, named := strings.Cut(line, " = ")
		if name = strings.TrimSpace(name); !named {
			name, alternatives = "command", line
		}
		for alternative := range strings.SplitSeq(alternatives, " | ") {
			words, err := resp.SplitWords(alternative)
			if err != nil {
				t.Fatalf("%s: %v", line, err)
			}
			g[name] = append(g[name], words)
		}
	}
	return g
}

func pick[T any](random *rand.Rand, choices []T) T { return choices[random.IntN(len(choices))] }

var repetitions = map[string][]int{"": {1}, "?": {0, 1}, "+": {1, 2, 3, 4}, "*": {0, 0, 1, 1, 2, 3, 4}}

func (g grammar) expand(random *rand.Rand, rule string) (args []string) {
	for _, word := range pick(random, g[rule]) {
		name, suffix, isRule := strings.Cut(word, ">")
		if !isRule || !strings.HasPrefix(name, "<") {
			args = append(args, pick(random, strings.Split(word, "/")))
			continue
		}
		for range pick(random, repetitions[suffix]) {
			args = append(args, g.expand(random, name[1:])...)
		}
	}
	return args
}

func TestGrammarHasEveryCommand(t *testing.T) {
	g, random := readGrammar(t, "grammar.txt"), rand.New(rand.NewPCG(1, 1))
	drawn := map[*command.Spec]bool{}
	for range 10_000 {
		drawn[command.Named(g.expand(random, "command")[0])] = true
		drawn[command.Named(g.expand(random, "served")[0])] = true
	}
	for _, row := range command.All() {
		if !drawn[row] && (row.Place != command.Connection || row.Executable()) {
			t.Errorf("testdata/grammar.txt lacks %s", row.Name)
		}
	}
}
