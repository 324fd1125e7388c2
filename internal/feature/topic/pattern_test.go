package topic

import (
	"strings"
	"testing"
)

func TestOnlyPatternsThatCanGetMessagesAreSubscribable(t *testing.T) {
	longest := strings.Repeat("a", topicBytesMax)
	for _, c := range []struct {
		kind PatternKind
		text string
		ok   bool
	}{
		{Glob, "*", true},
		{Glob, "__*", true},
		{Glob, "__keyboard:*", true},
		{Glob, "__keyevent@*__:expired", false},
		{Glob, "__key[se]*", false},
		{Channel, "__key", true},
		{Channel, "__keyspace@0__:k", false},
		{Channel, "__redis__:invalidate", false},
		{Stars, "*", true},
		{Stars, "__keyspace@0__:*", false},
		{Stars, longest + "*", true},
		{Stars, longest + "a", false},
		{Stars, longest + "*a", false},
	} {
		p, err := c.kind.Parse(c.text)
		if err != nil {
			t.Fatal(err)
		}
		if err := p.CheckSubscribable(); (err == nil) != c.ok {
			t.Errorf("%.30s, of kind %d: %v", c.text, c.kind, err)
		}
	}
}
