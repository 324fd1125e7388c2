package figures

import "testing"

func TestOf(t *testing.T) {
	for _, c := range []struct {
		values []float64
		want   Spread
	}{
		{nil, Spread{}},
		{[]float64{3}, Spread{3, 3, 3}},
		{[]float64{3, 1, 2}, Spread{2, 1, 3}},
		{[]float64{4, 1, 2, 3}, Spread{2.5, 1, 4}},
		{[]float64{900, 2, 3, 4, 5, 6, 7, 8, 9, 0}, Spread{5.5, 3, 8}},
	} {
		if got := Of(c.values); got != c.want {
			t.Errorf("%v: %+v, want %+v", c.values, got, c.want)
		}
	}
}

// The machine was half as fast in the second round: the ratio is the same.
func TestRatiosAreOfTheSameRound(t *testing.T) {
	if got := Ratios([]float64{200, 100, 200, 9}, []float64{100, 50, 100, 0}); got != (Spread{2, 2, 2}) {
		t.Errorf("%+v", got)
	}
}

func TestString(t *testing.T) {
	for _, c := range []struct{ got, want string }{
		{Spread{}.String(), "-"},
		{Spread{1.254, 1.1, 1.4}.String(), "1.25 (1.1 to 1.4)"},
		{Spread{2, 2, 2}.String(), "2"},
		{Number(0), "0"},
		{Number(0.01234), "0.0123"},
		{Number(99.96), "100"},
		{Number(12345), "12,300"},
		{Number(-1234567), "-1,230,000"},
		{Number(999.9), "1,000"},
		{Bytes(100), "100 B"},
		{Bytes(1 << 10), "1 KiB"},
		{Bytes(5 << 20), "5 MiB"},
	} {
		if c.got != c.want {
			t.Errorf("%q, want %q", c.got, c.want)
		}
	}
}

func TestTable(t *testing.T) {
	table := Table{Head: []string{"µs", "b"}}
	table.Add("1", "long")
	const want = "| µs | b    |\n|----|------|\n| 1  | long |\n"
	if got := table.String(); got != want {
		t.Errorf("\n%s, want\n%s", got, want)
	}
}
