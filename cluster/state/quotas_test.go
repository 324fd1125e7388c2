package state

import (
	"slices"
	"strings"
	"testing"

	"github.com/ringd/ringd/replica"
)

func TestQuotas(t *testing.T) {
	create := func(name string, quotas ...replica.Quota) Command {
		limited := bucketType(name, 1)
		limited.Quotas = limited.Quotas.With(quotas...)
		return Command{CreateBucketType: limited}
	}
	quotas := []replica.Quota{{BytesMax: 7}, {Bucket: "a \xff\n", Prefix: true, BytesMax: 5}}
	old := firstState(t)
	old = mustApply(t, old, saying(old, 1, 9))
	mustRefuse(t, old, create("t", quotas...), "first upgrade m1")

	s := mustApply(t, old, saying(old, 1, 10), create("t", quotas...))
	if got := s.BucketTypes["t"].Quotas.All(); !slices.Equal(got, quotas) {
		t.Errorf("got %v, want %v", got, quotas)
	}
	if stored := string(encoded(t, s)); !strings.Contains(stored, `"quotas":"\"\" false 7\n\"a \\xff\\n\" true 5\n"`) {
		t.Errorf("the stored form has changed: %s", stored)
	}
	mustSay(t, s.CheckFitsRelease(old.Members[memberID(1)]), "upgrade it")
	mustSay(t, refusalOf(s, create(TimersType, quotas...)), "can't have a quota")
	mustSay(t, refusalOf(s, create("u", replica.Quota{BytesMax: -1})), "out of range")
}
