package main

import (
	"testing"
	"testing/fstest"
)

func TestEveryWayToAskForShortIsFound(t *testing.T) {
	module := fstest.MapFS{
		"helper/helper.go": {Data: []byte(`package helper; import "testing"; func Long(t *testing.T) { _ = testing.Short() }`)},
		"a/a_test.go": {Data: []byte(`package a
			func TestDirect() { _ = testing.Short() }
			func TestHelper() { helper.Long(t) }
			func TestMethod() { t.Run("", s.slow) }
			func TestTable() { _ = rows }
			func TestQuick() { s.quick() }`)},
		"a/more_test.go": {Data: []byte(`package a
			var rows = []func(){seeds}
			func seeds() { _ = testing.Short() }
			func (s suite) slow() { seeds() }
			func (s suite) quick() {}`)},
		"b/b_test.go": {Data: []byte(`package b; func TestOther() { seeds() }; func seeds() {}`)},
		"c/c_test.go": {Data: []byte(`package c; func TestMain() { _ = testing.Short() }`)},
	}
	for folder, want := range map[string]string{"./a": "-run ^(TestDirect|TestHelper|TestMethod|TestTable)$ ./a", "b": "-run ^()$ ", "c": "-run ^(.*)$ ./c"} {
		if got, err := longTests(module, []string{folder}); got != want || err != nil {
			t.Errorf("%s: got %q, %v; want %q", folder, got, err, want)
		}
	}
}
