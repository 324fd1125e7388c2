package lines

import (
	"strings"
	"testing"
)

func TestOrderedNumberGolden(t *testing.T) {
	for number, want := range map[string]string{
		"9": "p0019.", "12": "p00212.", "1.20e1": "p00212.", "100": "p003100.", "0": "p0010.", "-0.0": "p0010.",
		"0.05": "p001005.", "12.5": "p002125.", "-12": "n99787~", "-1E-1": "n99898~",
	} {
		if got, err := OrderedNumber(number); got != want {
			t.Errorf("%s is %q, %v, want %q", number, got, err, want)
		}
	}
	for _, number := range []string{"1e999", "1e-1000", "1e99999999999"} {
		if got, err := OrderedNumber(number); err == nil {
			t.Errorf("%s is %.40q", number, got)
		}
	}
}

func TestOrderedNumbersSort(t *testing.T) {
	nines := strings.Repeat("9", 38)
	ascending := strings.Fields("-1.8e308 -" + nines + " -100 -12.51 -12.5 -12 -9 -1 -0.5 -1e-130 0 5e-324 1e-130 0.05 0.5 " +
		"1 1.05 1.5 9 10 12 100 9007199254740992 9007199254740993 " + nines + " 1e38 9.9E+125 1.8e308")
	previous := "a"
	for _, number := range ascending {
		got, err := OrderedNumber(number)
		if err != nil || got <= previous+"\xff" { // whatever follows in the key
			t.Errorf("%s is %q, %v, after %q", number, got, err, previous)
		}
		previous = got
	}
}
