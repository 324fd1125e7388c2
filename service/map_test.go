package service_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/service"
)

// notesType is the bucket type of notes. It is not sloppy, so a read finds every acknowledged write.
const notesType = "notes"

var (
	// The members with data run carts. Its bucket type is sloppy, so both sides of a cut can write.
	carts    = service.Merging("carts", service.Options{Timeout: patience})
	editCart = service.Handle(carts, "edit", edit)
	// Only the gateway runs notes, so its entities never have two copies.
	notes     = service.Merging("notes", service.Options{Timeout: patience, BucketType: notesType})
	editNote  = service.Handle(notes, "edit", edit)
	listNotes = handleList(notes, func(m *service.Map) int { return len(m.Set("f")) })
)

// edit carries out steps such as "add tea", which are separated by commas, on the fields named "f". It describes these fields.
func edit(_ context.Context, e *service.Entity[service.Map], steps string) (string, error) {
	m := &e.State
	for step := range strings.SplitSeq(steps, ", ") {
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
}

func describe(counter int64, set []string, register string, flag bool) string {
	return fmt.Sprintf("%d %v %q %v", counter, set, register, flag)
}

// editAt calls a method through a member's own client, which has no second member to send the call to as well.
func editAt(t *testing.T, member string, method service.Method[string, string], key, steps string) string {
	t.Helper()
	got, err := method.Call(patient(t), clientOf(member), key, steps)
	if err != nil {
		t.Fatalf("%s: %v", steps, err)
	}
	return got
}

// awaitStoredMap waits until the store has a map. It calls meanwhile whenever the map differs.
func awaitStoredMap(t *testing.T, m *client.Map, want string, meanwhile func()) {
	t.Helper()
	var got string
	defer func() {
		if got != want {
			t.Errorf("the store has %s", got)
		}
	}()
	patiently.Until(t, "the store has "+want, func() bool {
		v, err := m.Value(patient(t))
		if got = describe(v.Counters["f"], v.Sets["f"], string(v.Registers["f"]), v.Flags["f"]); err == nil && got == want {
			return true
		}
		meanwhile()
		return false
	})
}

func TestTheStoreHasWhatTheHandlerOfAMapSaw(t *testing.T) {
	t.Run("small", func(t *testing.T) { editAndCompare(t, 1) })
	t.Run("large", func(t *testing.T) { editAndCompare(t, 150) })
}

// editAndCompare edits a map that has the given number of other entries.
func editAndCompare(t *testing.T, others int) {
	var filling []client.Change
	for i := range others {
		filling = append(filling, client.In("others", client.Add(strconv.Itoa(i))))
	}
	err := settle(t, func(key string) error {
		if err := remote.BucketType(notesType).Bucket("notes").Map(key).Update(patient(t), filling); err != nil {
			return err
		}
		for _, c := range []struct{ steps, want string }{
			{"", `0 [] "" false`},
			{"increment 5, increment -2, add tea, add jam, add tea, assign a, assign b, disable, enable", `3 [jam tea] "b" true`},
			{"remove tea, add tea, add egg, remove egg, remove oil, enable, disable", `3 [jam tea] "b" false`},
			{"add jam, remove jam, remove tea, add oil, remove oil, add oil, assign ", `3 [oil] "" false`},
			{"increment 1, increment -1, assign c, enable", `3 [oil] "c" true`},
			{"add ham, refuse", `3 [oil] "c" true`},
			{"", `3 [oil] "c" true`},
			{"refuse", `3 [oil] "c" true`}, // the entity forgets what it has read
			{"increment 2, add tea, remove oil, assign d, disable", `5 [tea] "d" false`},
			{"add ham, delete", `0 [] "" false`},
			{"increment 1", `1 [] "" false`},
		} {
			// The call is at most once, because a repeated one would increment twice.
			got, err := editNote.Call(patient(t), clientOf(gateway), key, c.steps, client.Deliver(client.AtMostOnce))
			switch refuses := strings.HasSuffix(c.steps, "refuse"); {
			case err != nil && !(refuses && errors.Is(err, errRefused)):
				return fmt.Errorf("%s: %w", c.steps, err)
			case refuses:
				wantError(t, err, errRefused, "")
			case got != c.want && !strings.HasSuffix(c.steps, "delete"): // the deletion follows the handler
				t.Errorf("after %s, the handler sees %s, want %s", c.steps, got, c.want)
			}
			awaitStoredMap(t, remote.BucketType(notesType).Bucket("notes").Map(key), c.want, func() {})
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestTwoCopiesOfAMergingEntityBothGoOn(t *testing.T) {
	key := newKey()
	// Without repair, an owner that has missed a write may need a minute to get it. A repair that fails is tried again.
	repair := func() { _ = cluster.Repair(patient(t)) }
	editAt(t, gateway, editCart, key, "add jam, add tea")
	// Each side has to know of the elements that it removes.
	patiently.Until(t, "all owners have the elements", func() bool {
		for _, member := range members[:4] {
			v, err := clientOf(member).BucketType("service-maps").Bucket("carts").Map(key).Value(patient(t), client.R(1))
			if err != nil || len(v.Sets["f"]) != 2 {
				repair()
				return false
			}
		}
		return true
	})
	heal := cut(t, "m1", "m2")
	editAt(t, "m1", editCart, key, "add egg, remove jam, remove tea")
	editAt(t, "m3", editCart, key, "add oil, add tea, enable")
	heal()
	const want = `0 [egg oil tea] "" true`
	awaitStoredMap(t, remote.BucketType("service-maps").Bucket("carts").Map(key), want, repair)
	patiently.Until(t, "the entity sees the changes of both copies", func() bool {
		if editAt(t, gateway, editCart, key, "") == want {
			return true
		}
		repair()
		return false
	})
}
