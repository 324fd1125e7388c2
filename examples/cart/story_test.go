package main

import (
	"context"
	"errors"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"
)

func TestCart(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	cluster, err := startCluster(ctx, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()

	var out strings.Builder
	if err := play(ctx, cluster, &out); err != nil {
		t.Fatalf("%v, after:\n%s", err, &out)
	}
	for _, want := range []string{
		`gets an error: .*(unavailable|outcome unknown)`,
		`both devices see \[apples bread tea\]`,
		`repeats its request: thank you for order`,
		`sends a new request: order \w+ was placed before`,
		`repeats its refused request: order \w+ was placed before`,
	} {
		if !regexp.MustCompile(want).MatchString(out.String()) {
			t.Errorf("the story has no line with %q:\n%s", want, &out)
		}
	}

	t.Run("of requests at all members, one places the order", func(t *testing.T) {
		var receipts [4]orderResult
		var all sync.WaitGroup
		for i, name := range []string{"m1", "m2", "m3", "m4"} {
			all.Go(func() {
				var err error
				receipts[i], err = placeOrder.Call(ctx, cluster.Member(name).Client(), "ben/checkout-1", []string{name})
				if err != nil {
					t.Error(err)
				}
			})
		}
		all.Wait()
		placed, codes := 0, make(map[string]bool)
		for _, r := range receipts {
			if codes[r.Order.Code] = true; r.IsNew {
				placed++
			}
		}
		if placed != 1 || len(codes) != 1 {
			t.Errorf("got %+v, want one order that is new for one request", receipts)
		}
	})

	t.Run("an empty order is refused", func(t *testing.T) {
		if _, err := placeOrder.Call(ctx, cluster.Member("m1").Client(), "cleo/checkout-1", nil); !errors.Is(err, errEmptyOrder) {
			t.Errorf("got %v, want %v", err, errEmptyOrder)
		}
	})
}
