package diskfaults

import (
	"errors"
	"testing"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

func TestJudge(t *testing.T) {
	for name, c := range map[string]struct {
		version         int
		repeated, shown []int
		want            error
	}{
		"the last write":         {version: 2, shown: []int{2}},
		"a deletion":             {},
		"a late attempt":         {version: 2, repeated: []int{1}, shown: []int{1, 2}},
		"only a late attempt":    {version: 2, repeated: []int{1}, shown: []int{1}, want: errWrongAnswer},
		"a lost write":           {version: 2, want: errWrongAnswer},
		"an older value":         {version: 2, shown: []int{1}, want: errWrongAnswer},
		"a replaced sibling":     {version: 2, shown: []int{1, 2}, want: errWrongAnswer},
		"a value that came back": {shown: []int{1}, want: errWrongAnswer},
	} {
		e := &entry{Bytes: smallBytes, Version: c.version, Repeated: c.repeated}
		answer := &ringdv1.GetResponse{Found: len(c.shown) > 0}
		for _, version := range c.shown {
			answer.Siblings = append(answer.Siblings, &ringdv1.Sibling{Value: e.value(version)})
		}
		if err := e.judge(answer); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", name, err, c.want)
		}
	}
}
