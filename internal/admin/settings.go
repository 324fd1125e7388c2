package admin

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/base/bytesize"
	"github.com/ringd/ringd/internal/base/duration"
	grpcfront "github.com/ringd/ringd/internal/front/grpc"
	"github.com/ringd/ringd/replica"
)

// setting describes one field of state.Settings, as clients see it.
type setting struct {
	name string // the setting's name in the cluster state
	kind ringdv1.Setting_Kind
	help string
	// in returns a pointer to the setting's field in s: an *int, *int64, *time.Duration or *bool.
	in func(s *state.Settings) any
}

const (
	kindCount    = ringdv1.Setting_COUNT
	kindBytes    = ringdv1.Setting_BYTES
	kindDuration = ringdv1.Setting_DURATION
	kindFlag     = ringdv1.Setting_FLAG
)

// settingsTable has every setting, in the order in which they are shown.
var settingsTable = []setting{
	{"key_bytes_max", kindBytes, "longest key, and bucket", func(s *state.Settings) any { return &s.KeyBytesMax }},
	{"value_bytes_max", kindBytes, "largest value", func(s *state.Settings) any { return &s.ValueBytesMax }},
	{
		"metadata_bytes_max", kindBytes, "metadata of a value, content type included",
		func(s *state.Settings) any { return &s.MetadataBytesMax },
	},
	{"siblings_max", kindCount, "siblings of a key", func(s *state.Settings) any { return &s.SiblingsMax }},
	{
		"object_bytes_max", kindBytes, "values of all siblings of a key together",
		func(s *state.Settings) any { return &s.ObjectBytesMax },
	},
	{"batch_max", kindCount, "requests of a batch", func(s *state.Settings) any { return &s.BatchMax }},
	{"batch_bytes_max", kindBytes, "bytes of a batch", func(s *state.Settings) any { return &s.BatchBytesMax }},
	{
		"read_after", kindDuration, "how long a read waits for an owner before it asks the next",
		func(s *state.Settings) any { return &s.ReadAfter },
	},
	{
		"sloppy_after", kindDuration, "how long a write waits for an owner before a fallback keeps a hint",
		func(s *state.Settings) any { return &s.SloppyAfter },
	},
	{
		"hint_bytes_max", kindBytes, "hints that one member keeps for others; 0 keeps none",
		func(s *state.Settings) any { return &s.HintBytesMax },
	},
	{
		"hint_every", kindDuration, "how often a member looks for hints that it can deliver",
		func(s *state.Settings) any { return &s.HintEvery },
	},
	{
		"anti_entropy_every", kindDuration, "how often the owners of a partition are compared; 0 is never",
		func(s *state.Settings) any { return &s.AntiEntropyEvery },
	},
	{
		"transfer_rate", kindBytes, "bytes per second that one member sends for repair and handoff",
		func(s *state.Settings) any { return &s.TransferRate },
	},
	{
		"transfer_concurrency", kindCount, "transfers and comparisons that one member runs at a time",
		func(s *state.Settings) any { return &s.TransferConcurrency },
	},
	{
		"disk_reserve_bytes", kindBytes,
		"free space below which a member refuses writes; below half of it, deletions too",
		func(s *state.Settings) any { return &s.DiskReserveBytes },
	},
	{
		"once_window", kindDuration, "how long an exactly-once request may be repeated",
		func(s *state.Settings) any { return &s.OnceWindow },
	},
	{
		"once_ids_max", kindCount, "exactly-once requests that one key remembers",
		func(s *state.Settings) any { return &s.OnceIDsMax },
	},
	{
		"once_records_max", kindCount, "exactly-once requests that one counter remembers",
		func(s *state.Settings) any { return &s.OnceRecordsMax },
	},
	{
		"elastic", kindFlag, "members may join (--auto-commit) and leave (--drain) by themselves",
		func(s *state.Settings) any { return &s.Elastic },
	},
	{
		"version_floor", kindCount,
		"new versions of strict keys are above it; a restore raises it, and it never falls",
		func(s *state.Settings) any { return &s.VersionFloor },
	},
	{
		"backup_every", kindDuration, "how often members with --backup-to back the cluster up; 0 is never",
		func(s *state.Settings) any { return &s.BackupEvery },
	},
	{
		"backup_full_every", kindDuration, "how often such a backup is a full one; 0 is only when needed",
		func(s *state.Settings) any { return &s.BackupFullEvery },
	},
	{
		"backup_keep", kindDuration, "how far back these backups reach; 0 deletes none",
		func(s *state.Settings) any { return &s.BackupKeep },
	},
	{
		"backup_whole_transactions", kindFlag,
		"a backup may delay transactions by a second, to have each wholly or not at all",
		func(s *state.Settings) any { return &s.BackupWholeTransactions },
	},
	{
		"scrub_every", kindDuration, "how often a member reads all its data to find corruption; 0 is never",
		func(s *state.Settings) any { return &s.ScrubEvery },
	},
	{
		"purge_every", kindDuration, "how often a member erases deleted values from its files; 0 is never",
		func(s *state.Settings) any { return &s.PurgeEvery },
	},
}

// GetSettings implements ringdv1.AdminServer.
func (s *Admin) GetSettings(ctx context.Context, _ *ringdv1.GetSettingsRequest) (*ringdv1.GetSettingsResponse, error) {
	clusterState, _, err := latestState(ctx, s.backend)
	if err != nil {
		return nil, err
	}
	return &ringdv1.GetSettingsResponse{Settings: settingsTo(clusterState.Settings)}, nil
}

// UpdateSettings implements ringdv1.AdminServer.
func (s *Admin) UpdateSettings(
	ctx context.Context, r *ringdv1.UpdateSettingsRequest,
) (*ringdv1.UpdateSettingsResponse, error) {
	if _, err := s.state(); err != nil {
		return nil, err
	}
	var next state.Settings
	err := s.backend.Change(ctx, func(clusterState *state.State) (state.Command, error) {
		var err error
		if next, err = updateSettings(clusterState.Settings, r); err != nil || next == clusterState.Settings {
			return state.Command{}, err
		}
		return clusterState.ChangeSettings(next, s.backend.TimeOfDay().Latest)
	})
	if err != nil {
		return nil, grpcfront.StatusOf(err)
	}
	s.backend.Spread()
	return &ringdv1.UpdateSettingsResponse{Settings: settingsTo(next)}, nil
}

// updateSettings returns the given settings with the changes in r applied.
func updateSettings(now state.Settings, r *ringdv1.UpdateSettingsRequest) (state.Settings, error) {
	were := now
	if len(r.Values) == 0 && len(r.ToDefault) == 0 {
		return now, replica.Invalid("values", "is empty: name at least one setting to change or reset")
	}
	byName := make(map[string]setting)
	for _, s := range settingsTable {
		byName[s.name] = s
	}
	defaults := state.DefaultSettings()
	for _, name := range r.ToDefault {
		s, ok := byName[name]
		if !ok {
			return now, noSuchSetting(name)
		}
		if _, both := r.Values[name]; both {
			return now, replica.Invalid(name, "is both set and reset")
		}
		// The default is set as text, like any other value.
		if err := s.set(&now, s.text(&defaults)); err != nil {
			return now, err
		}
	}
	for _, name := range slices.Sorted(maps.Keys(r.Values)) {
		s, ok := byName[name]
		if !ok {
			return now, noSuchSetting(name)
		}
		if err := s.set(&now, r.Values[name]); err != nil {
			return now, err
		}
	}
	if err := now.Validate(); err != nil {
		return now, err
	}
	// The setting version_floor can only rise. Ignore a lower value instead of failing, because an
	// older ringctl, when it restores a backup, resets every setting that the backup lacks.
	now.VersionFloor = max(now.VersionFloor, were.VersionFloor)
	return now, now.CheckSizes(were)
}

func noSuchSetting(name string) error {
	return replica.Invalid(name, "there is no such setting")
}

func settingsTo(now state.Settings) []*ringdv1.Setting {
	defaults := state.DefaultSettings()
	var out []*ringdv1.Setting
	for _, s := range settingsTable {
		out = append(out, &ringdv1.Setting{
			Name: s.name, Value: s.text(&now), DefaultValue: s.text(&defaults), Help: s.help, Kind: s.kind,
		})
	}
	return out
}

// text formats this setting's value in the given Settings, in a form that s.set can parse.
func (s setting) text(from *state.Settings) string {
	switch at := s.in(from).(type) {
	case *time.Duration:
		return durationText(*at)
	case *int64:
		return s.number(*at)
	case *int:
		return s.number(int64(*at))
	case *bool:
		return strconv.FormatBool(*at)
	}
	panic("api: the setting " + s.name + " has a type that can't be formatted")
}

func (s setting) number(n int64) string {
	if s.kind == kindBytes {
		return bytesize.Format(n)
	}
	return strconv.FormatInt(n, 10)
}

// set parses text and stores the value in dst.
func (s setting) set(dst *state.Settings, text string) error {
	text = strings.TrimSpace(text)
	if at, ok := s.in(dst).(*time.Duration); ok {
		d, err := duration.Parse(text)
		if err != nil {
			return replica.Invalid(s.name, "is %q: %v", text, err)
		}
		*at = d
		return nil
	}
	if at, ok := s.in(dst).(*bool); ok {
		switch strings.ToLower(text) {
		case "true", "on", "yes":
			*at = true
		case "false", "off", "no":
			*at = false
		default:
			return replica.Invalid(s.name, "is %q: use true or false", text)
		}
		return nil
	}
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil && s.kind == kindBytes {
		n, err = bytesize.Parse(text)
	}
	switch {
	case err != nil && s.kind == kindBytes:
		return replica.Invalid(s.name, "is %q: %v", text, err)
	case err != nil:
		return replica.Invalid(s.name, "is %q: use a number", text)
	}
	switch at := s.in(dst).(type) {
	case *int64:
		*at = n
	case *int:
		if n != int64(int(n)) {
			return replica.Invalid(s.name, "is %d: the number is too large", n)
		}
		*at = int(n)
	}
	return nil
}

// durationText returns d as text, without the zeros at the end of Duration.String.
func durationText(d time.Duration) string {
	text := d.String()
	if strings.HasSuffix(text, "m0s") {
		text = strings.TrimSuffix(text, "0s")
	}
	if strings.HasSuffix(text, "h0m") {
		text = strings.TrimSuffix(text, "0m")
	}
	return text
}
