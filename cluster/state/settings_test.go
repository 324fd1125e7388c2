package state

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"
)

// withSetting returns the default settings with one of them changed. The setting is named as in JSON.
func withSetting(t *testing.T, name string, value int64) Settings {
	t.Helper()
	var s Settings
	if err := json.Unmarshal(fmt.Appendf(nil, `{%q:%d}`, name, value), &s); err != nil {
		t.Fatal(err)
	}
	return s
}

// TestSettingLimits checks each setting at its limit and just beyond. An accepted value survives encoding.
func TestSettingLimits(t *testing.T) {
	try := func(name string, value int64, invalid string) {
		to := withSetting(t, name, value)
		s, err := firstState(t).Apply(Command{UpdateSettings: &to})
		wantField(t, fmt.Sprint(name, " ", value), err, invalid)
		if again, err := Decode(encoded(t, s)); err != nil || (again.Settings == to) != (invalid == "") {
			t.Errorf("%s %d: decoded as %+v, %v", name, value, again, err)
		}
	}
	const ms = int64(time.Millisecond)
	for name, least := range map[string]int64{
		"key_bytes_max": 1, "value_bytes_max": 1, "metadata_bytes_max": 1, "siblings_max": 1, "object_bytes_max": 1,
		"batch_max": 1, "batch_bytes_max": 1, "transfer_concurrency": 1, "once_ids_max": 1, "once_records_max": 1,
		"transfer_rate": 65536, "hint_bytes_max": 0, "disk_reserve_bytes": 0, "once_window": 10_000 * ms,
		"anti_entropy_every": 1000 * ms, "read_after": ms, "sloppy_after": ms, "hint_every": ms,
	} {
		try(name, least, "")
		try(name, least-1, name)
		try(name, -1, name)
	}
	try("anti_entropy_every", 0, "")
	try("transfer_concurrency", 128, "")
	try("transfer_concurrency", 129, "transfer_concurrency")
	if _, err := DecodeCommand([]byte(`{"format":1,"update_settings":{"later":1}}`)); err == nil {
		t.Error("an unknown setting was ignored")
	}
}

// TestCheckSizes checks each size at its upper bound and just beyond. Unchanged sizes are always accepted.
func TestCheckSizes(t *testing.T) {
	for _, c := range []struct {
		name   string
		most   int64
		blamed string
	}{
		{"value_bytes_max", 31<<20 - 10<<10, "value_bytes_max"},
		{"key_bytes_max", 15<<20 - 4<<10, "value_bytes_max"},
		{"batch_bytes_max", 31 << 20, "batch_bytes_max"},
		{"object_bytes_max", 64 << 20, "object_bytes_max"},
		{"siblings_max", 8 << 10, "siblings_max"},
		{"metadata_bytes_max", 64 << 20 / 100, "siblings_max"},
	} {
		wantField(t, c.name, withSetting(t, c.name, c.most).CheckSizes(DefaultSettings()), "")
		over := withSetting(t, c.name, c.most+1)
		wantField(t, c.name, over.CheckSizes(DefaultSettings()), c.blamed)
		sameSizes := over
		sameSizes.HintEvery++
		wantField(t, c.name, sameSizes.CheckSizes(over), "")
	}
}
