package command

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/devcluster"
	"github.com/ringd/ringd/service"
)

// saver is an entity whose timer repeats.
type saver struct {
	Balance int
	// Fired is when the timer has fired last.
	Fired time.Time
}

func savers(name string) *service.Service[saver] {
	s := service.Strict[saver](name, service.Options{})
	service.Handle(s, "set", func(_ context.Context, e *service.Entity[saver], balance int) (struct{}, error) {
		if e.State.Balance = balance; balance == 0 {
			e.Delete()
		}
		e.SetTimer("again", time.Now())
		return struct{}{}, nil
	})
	s.OnTimer(func(_ context.Context, e *service.Entity[saver], timer string) error {
		e.State.Fired = time.Now()
		e.SetTimer(timer, time.Now().Add(time.Second/2))
		return nil
	})
	return s
}

// bank is a cluster of one member with the services "savers" and "copies".
type bank struct {
	embedded
	client *client.Client
}

const saverCount = 6

func startBank(t *testing.T) bank {
	e := startEmbedded(t, devcluster.Alike(1, savers("savers"), savers("copies")))
	ctx, cancel := context.WithTimeout(t.Context(), patient)
	defer cancel()
	c, err := client.Dial(ctx, e.env[addrVariable])
	must(err)
	t.Cleanup(func() { c.Close() })
	return bank{e, c}
}

// set gives all savers a balance. A balance of 0 deletes them.
func (b bank) set(balance int) {
	for i := range saverCount {
		ctx, cancel := context.WithTimeout(b.t.Context(), patient)
		_, err := service.NewMethod[int, struct{}]("savers", "set").Call(ctx, b.client, fmt.Sprint(i), balance, client.Deliver(client.ExactlyOnce))
		if cancel(); err != nil {
			b.t.Fatal(err)
		}
	}
}

// awaitTimers waits until each timer has fired again, and checks the balances. It calls no entity.
func (b bank) awaitTimers(name string, balance int) {
	since := time.Now()
	ctx, cancel := context.WithTimeout(b.t.Context(), patient)
	defer cancel()
	for i := range saverCount {
		for s := (saver{}); !s.Fired.After(since); time.Sleep(25 * time.Millisecond) {
			found, err := b.client.BucketType("services").Bucket(name).Get(ctx, fmt.Sprint(i))
			if err != nil {
				b.t.Fatalf("waiting for the timer of saver %d: %v", i, err)
			}
			if s, _, err = service.DecodeState[saver](found.Siblings[0].Value); err != nil || s.Balance != balance {
				b.t.Fatalf("saver %d has %s, %v, want a balance of %d", i, found.Siblings[0].Value, err, balance)
			}
		}
	}
}

// stall is an empty input that ends when the function has returned.
type stall func()

func (s stall) Read([]byte) (int, error) {
	s()
	return 0, io.EOF
}

// awaitMarks waits until a restore has told the service three times that it goes on.
func (b bank) awaitMarks() {
	ctx, cancel := context.WithTimeout(b.t.Context(), patient)
	defer cancel()
	for seen := make(map[string]bool); len(seen) < 3; time.Sleep(25 * time.Millisecond) {
		marks, _, err := b.client.BucketType("service-timers").Bucket("savers").Set("restored/services").Page(ctx, nil, 0)
		if err != nil {
			b.t.Errorf("a restore that waits for its input has left %d marks: %v", len(seen), err)
			return
		}
		for _, mark := range marks {
			seen[mark] = true
		}
	}
}

// The backup is made while the timers run, and each is restored while the service runs.
func TestEntitiesHaveTheirStatesAndTimersAfterARestore(t *testing.T) {
	dir, lost := t.TempDir(), startBank(t)
	lost.set(100)
	lost.ok(words("bucket-type create trailer")...) // its keys come after the entities
	for _, key := range []string{"1", "2", "3"} {
		lost.ok(words("put b", key, "v", "--bucket-type", "trailer")...)
	}
	lost.ok(words("backup", dir)...)
	lost.set(0)
	restore := func(b bank, flags string) { b.ok(words("restore "+flags, dir, b.originOf(dir))...) }

	// Each restore holds timers back for some seconds, so all come before the first check.
	whole, replaced := startBank(t), startBank(t)
	replaced.set(7)
	restore(whole, "--bucket-type service-timers")
	for range whole.client.BucketType("service-timers").Bucket("savers").Keys(t.Context()) {
		t.Fatal("the restore has written the index of timers")
	}
	restore(replaced, "--overwrite")
	restore(lost, "--bucket-type services --bucket savers") // the deleted entities still have records
	restore(lost, "--bucket-type services --bucket savers --into copies")
	backup, err := os.ReadFile(filepath.Join(dir, "000001-full.ringbackup"))
	must(err)
	last := len(backup) - 1
	whole.in = io.MultiReader(bytes.NewReader(backup[:last]), stall(whole.awaitMarks), bytes.NewReader(backup[last:]))
	whole.ok(words("restore --stream -")...)
	for _, b := range []bank{whole, replaced, lost} {
		b.awaitTimers("savers", 100)
	}
	lost.awaitTimers("copies", 100)
}
