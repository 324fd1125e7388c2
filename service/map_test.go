package service_test

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/service"
)

var (
	carts = service.Merging("carts", service.Options{Timeout: patience})
	// edit carries out steps such as "add tea" on the fields named "f", and describes these fields.
	edit = service.Handle(carts, "edit", func(_ context.Context, e *service.Entity[service.Map], steps []string) (string, error) {
		m := &e.State
		for _, step := range steps {
			switch verb, word, _ := strings.Cut(step, " "); verb {
			case "increment":
				n, _ := strconv.ParseInt(word, 10, 64)
				m.Increment("f", n)
			case "add":
				m.Add("f", word)
			case "remove":
				m.Remove("f", word)
			case "assign":
				m.Assign("f", word)
			case "enable", "disable":
				m.Enable("f", verb == "enable")
			case "delete":
				e.Delete()
			case "refuse":
				return "", errRefused
			}
		}
		if m.Contains("f", "tea") != slices.Contains(m.Set("f"), "tea") {
			panic("Contains and Set differ")
		}
		return describe(m.Counter("f"), m.Set("f"), m.Register("f"), m.Flag("f")), nil
	})
	listCarts = handleList(carts, func(m *service.Map) int { return len(m.Set("f")) })
)

func describe(counter int64, set []string, register string, flag bool) string {
	return fmt.Sprintf("%d %v %q %v", counter, set, register, flag)
}

// editCart carries out steps that are separated by commas. It goes through the gateway's client, which has no second member
// to send the call to as well.
func editCart(t *testing.T, key, steps string) string {
	t.Helper()
	return editCartAt(t, gateway, key, steps)
}

func editCartAt(t *testing.T, member, key, steps string) string {
	t.Helper()
	got, err := edit.Call(patient(t), clientOf(member), key, strings.Split(steps, ", "))
	if err != nil {
		t.Fatalf("%s: %v", steps, err)
	}
	return got
}

func awaitStoredCart(t *testing.T, key, want string) {
	t.Helper()
	var got string
	defer func() {
		if got != want {
			t.Errorf("the store has %s", got)
		}
	}()
	eventually(t, "the store has "+want, func() bool {
		v, err := remote.BucketType("service-maps").Bucket("carts").Map(key).Value(patient(t))
		got = describe(v.Counters["f"], v.Sets["f"], string(v.Registers["f"]), v.Flags["f"])
		return err == nil && got == want
	})
}

func TestTheStoreHasWhatTheHandlerOfAMapSaw(t *testing.T) {
	key := newKey()
	for _, c := range []struct{ steps, want string }{
		{"", `0 [] "" false`},
		{"increment 5, increment -2, add tea, add jam, add tea, assign a, assign b, disable, enable", `3 [jam tea] "b" true`},
		{"remove tea, add tea, add egg, remove egg, remove oil, enable, disable", `3 [jam tea] "b" false`},
		{"add jam, remove jam, remove tea, add oil, remove oil, add oil, assign ", `3 [oil] "" false`},
		{"increment 1, increment -1, assign c, enable", `3 [oil] "c" true`},
	} {
		if got := editCart(t, key, c.steps); got != c.want {
			t.Errorf("after %s, the handler sees %s, want %s", c.steps, got, c.want)
		}
		awaitStoredCart(t, key, c.want)
	}

	_, err := edit.Call(patient(t), remote, key, []string{"add ham", "refuse"})
	wantError(t, err, errRefused, "")
	if got := editCart(t, key, ""); got != `3 [oil] "c" true` {
		t.Errorf("after a failed call, the handler sees %s", got)
	}

	editCart(t, key, "add ham, delete")
	awaitStoredCart(t, key, `0 [] "" false`)
	if got := editCart(t, key, "increment 1"); got != `1 [] "" false` {
		t.Errorf("after a deletion, the handler sees %s", got)
	}
	awaitStoredCart(t, key, `1 [] "" false`)
}

func TestTwoCopiesOfAMergingEntityBothGoOn(t *testing.T) {
	key := newKey()
	editCart(t, key, "add jam, add tea")
	// Each side has to know of the elements that it removes.
	eventually(t, "all owners have the elements", func() bool {
		for _, member := range members[:4] {
			v, err := clientOf(member).BucketType("service-maps").Bucket("carts").Map(key).Value(patient(t), client.R(1))
			if err != nil || len(v.Sets["f"]) != 2 {
				return false
			}
		}
		return true
	})
	heal := cut(t, "m1", "m2")
	editCartAt(t, "m1", key, "add egg, remove jam, remove tea")
	editCartAt(t, "m3", key, "add oil, add tea, enable")
	heal()
	const want = `0 [egg oil tea] "" true`
	awaitStoredCart(t, key, want)
	eventually(t, "the entity sees the changes of both copies", func() bool { return editCart(t, key, "") == want })
}
