package site

import (
	"testing"

	"github.com/ringd/ringd/internal/testing/leaktest"
)

func TestMain(m *testing.M) { leaktest.Main(m) }
