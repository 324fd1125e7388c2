package backup

import (
	"testing"
	"time"
)

func TestParseTime(t *testing.T) {
	now := time.Date(2030, 1, 31, 16, 35, 0, 0, time.FixedZone("", 3600))
	want := time.Date(2030, 1, 31, 14, 5, 0, 0, time.UTC)
	for text, wantLocal := range map[string]bool{
		"2030-01-31T14:05:00Z": false, "2030-01-31t14:05z": false, "2030-01-31 14:05:00,000 UTC": false, "2030-01-31 15:05 +01:00": false,
		"2030-01-31 09:05:00-05": false, "2030-01-31 19:35:00 +0530 IST": false, " 90m  ago": false, "@1896098700": false,
		"Thu Jan 31 14:05:00 UTC 2030": false, "Thu, 31 Jan 2030 15:05:00 +0100": false, "Thu, 31 Jan 2030 14:05:00 GMT": false,
		"2030-01-31 15:05": true, "2030/01/31 15:05:00": true,
	} {
		if got, isLocal := parseTime(text, now); !got.Equal(want) || isLocal != wantLocal {
			t.Errorf("%q: got %v, local %t", text, got, isLocal)
		}
	}
	for _, text := range []string{"", "15:05", "01/02/2030", "2030-02-30", "2030-01-31 25:00", "2030-01-31 15:05 CST", "Thu Jan 31 15:05:00 CET 2030", "90m", "-1h ago", "@1896098700000"} {
		if got, _ := parseTime(text, now); !got.IsZero() {
			t.Errorf("%q is read as %v", text, got)
		}
	}
}
