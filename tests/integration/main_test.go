package integration

import (
	"testing"

	"github.com/ringd/ringd/internal/testing/leaktest"
)

func TestMain(m *testing.M) { leaktest.Main(m) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
