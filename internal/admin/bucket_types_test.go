package admin

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/crdt"
)

// Each option of a bucket type can be set at creation and by an update. An update keeps the options that it omits.
func TestBucketTypeOptions(t *testing.T) {
	type typ = replica.BucketType
	for option, set := range map[string]func(*typ){
		"r{number:1}":             func(b *typ) { b.R = 1 },
		"w{symbol:ALL}":           func(b *typ) { b.W = replica.All },
		"pr{symbol:QUORUM}":       func(b *typ) { b.PR = replica.Quorum },
		"pw{number:2}":            func(b *typ) { b.PW = 2 },
		"dw{symbol:NONE}":         func(b *typ) { b.DW = replica.None },
		"sloppy:false":            func(b *typ) { b.SetSloppy(false) },
		"timeout{seconds:1}":      func(b *typ) { b.Time = time.Second },
		"default_ttl{seconds:60}": func(b *typ) { b.DefaultTTL = time.Minute },
		"repair_blocking:true":    func(b *typ) { b.RepairBlocking = true },
		"last_write_wins:true":    func(b *typ) { b.LastWriteWins = true },
		"request_rate:9":          func(b *typ) { b.RequestRate = 9 },
	} {
		a, want := newAgreed(t), replica.NewBucketType("t", 3)
		set(&want)
		shown := must(createType(t, a, option))
		equal(t, "created with "+option, a.state.BucketTypes["t"], want)
		merged := proto.CloneOf(shown)
		proto.Merge(merged, message[ringdv1.BucketType](option))
		equal(t, "shown with "+option, proto.Equal(shown, merged), true)
		must(changeType(t, a, ""))
		equal(t, "kept "+option, a.state.BucketTypes["t"], want)
		must(changeType(t, a, defaultOptions))
		equal(t, "reset "+option, a.state.BucketTypes["t"], replica.NewBucketType("t", 3))
		wantMessage(t, must(changeType(t, a, option)), shown.String())
		equal(t, "updated with "+option, a.state.BucketTypes["t"], want)
	}
}

var defaultOptions = fmt.Sprintf(` n:3 r{symbol:QUORUM} w{symbol:QUORUM} pr{symbol:NONE} pw{symbol:NONE} dw{symbol:QUORUM} sloppy:true
	timeout{seconds:%v} default_ttl{} repair_blocking:false last_write_wins:false disable_wins:false request_rate:0 feed_retention{}`, replica.DefaultTimeout.Seconds())

// createType creates the bucket type "t" with the given fields.
func createType(t *testing.T, a *plannedMember, fields string) (*ringdv1.BucketType, error) {
	r, err := NewAdmin(a).CreateBucketType(t.Context(), message[ringdv1.CreateBucketTypeRequest](`bucket_type{name:"t" `+fields+"}"))
	return r.GetBucketType(), err
}

// changeType updates the given fields of the bucket type "t".
func changeType(t *testing.T, a *plannedMember, fields string) (*ringdv1.BucketType, error) {
	r, err := NewAdmin(a).UpdateBucketType(t.Context(), message[ringdv1.UpdateBucketTypeRequest](`bucket_type{name:"t" `+fields+"}"))
	return r.GetBucketType(), err
}

// The options that decide how data is stored are set at creation. An update can omit them, but not change them.
func TestFixedBucketTypeOptions(t *testing.T) {
	for _, c := range []struct{ create, implied, refused string }{
		{"n:2", "", "n:3"},
		{"", "n:3", "everywhere:true"},
		{"everywhere:true", "", "n:2"},
		{"data:DATA_KIND_FLAG disable_wins:true", "", "data:DATA_KIND_MAP"},
		{"data:DATA_KIND_SET", "", "data:258"},
		{"data:DATA_KIND_HYPER_LOG_LOG", fmt.Sprint("precision:", crdt.PrecisionDefault), "precision:10"},
		{"data:DATA_KIND_HYPER_LOG_LOG precision:10", "", "precision:11"},
	} {
		a, want := newAgreed(t), message[ringdv1.BucketType](`name:"t"`+defaultOptions)
		proto.Merge(want, message[ringdv1.BucketType](c.create+" "+c.implied))
		wantMessage(t, must(createType(t, a, c.create)), want.String())
		wantMessage(t, must(changeType(t, a, "")), want.String())
		_, err := changeType(t, a, c.refused)
		equal(t, c.refused, status.Code(err), codes.InvalidArgument)
		wantMessage(t, must(NewAdmin(a).DescribeBucketType(t.Context(), &ringdv1.DescribeBucketTypeRequest{Name: "t"})).BucketType, want.String())
		wantMessage(t, must(NewAdmin(a).ListBucketTypes(t.Context(), nil)), fmt.Sprintf(`bucket_types[{name:"default" %s},{%v}]`, defaultOptions, want))
	}
}

// These options change what stored keys read as, and no write tells the readers of a feed.
func TestConflictResolutionChangesOnlyWithoutAFeed(t *testing.T) {
	const feed, noFeed = " feed_retention{seconds:60}", " feed_retention{}"
	for create, change := range map[string]string{"": "last_write_wins:true", "data:DATA_KIND_FLAG": "disable_wins:true"} {
		a := newAgreed(t)
		want := must(createType(t, a, create+feed))
		_, err := changeType(t, a, change)
		equal(t, change+" with a feed", status.Code(err), codes.FailedPrecondition)
		wantMessage(t, must(changeType(t, a, "")), want.String())
		must(changeType(t, a, change+noFeed))
		must(changeType(t, a, feed))
		proto.Merge(want, message[ringdv1.BucketType](change))
		wantMessage(t, must(changeType(t, a, change)), want.String())
	}
}

// Invalid options neither create nor change a bucket type.
func TestInvalidBucketTypes(t *testing.T) {
	for fields, field := range map[string]string{"n:4": "n", "data:258": "data", "pw{symbol:9}": "pw", "timeout{}": "timeout", "default_ttl{seconds:-1}": "default_ttl"} {
		a := newAgreed(t)
		_, err := createType(t, a, fields)
		equal(t, "create with "+fields, detailOf(err).GetField(), field)
		_, err = changeType(t, a, "")
		equal(t, "update of an unknown type", status.Code(err), codes.NotFound)
		_, err = NewAdmin(a).DescribeBucketType(t.Context(), &ringdv1.DescribeBucketTypeRequest{Name: "t"})
		equal(t, "description of an unknown type", status.Code(err), codes.NotFound)
		must(createType(t, a, ""))
		_, err = changeType(t, a, fields)
		equal(t, "update with "+fields, detailOf(err).GetField(), field)
	}
}

// If two operators change different options or settings at the same time, both changes count.
func TestConcurrentUpdates(t *testing.T) {
	a := newAgreed(t)
	must(createType(t, a, ""))
	typ := a.state.BucketTypes["t"]
	typ.SetSloppy(false)
	a.rival = &state.Command{UpdateBucketType: &typ}
	must(changeType(t, a, "request_rate:9"))
	typ.RequestRate = 9
	equal(t, "bucket type", a.state.BucketTypes["t"], typ)

	settings := a.state.Settings
	settings.SiblingsMax, settings.Elastic = 7, true
	a.rival = &state.Command{UpdateSettings: &settings}
	r := must(NewAdmin(a).UpdateSettings(t.Context(), &ringdv1.UpdateSettingsRequest{Values: map[string]string{"key_bytes_max": "9", "elastic": "false"}}))
	settings.KeyBytesMax, settings.Elastic = 9, false
	equal(t, "settings", a.state.Settings, settings)
	equal(t, "value and default", r.Settings[0].Value+" "+r.Settings[0].DefaultValue, "9 1KiB")
}

// A feed keeps its id while it is on, and gets a new one when it is switched on again.
func TestFeedRetention(t *testing.T) {
	const hour, day = "feed_retention{seconds:3600}", "feed_retention{seconds:86400}"
	a := newAgreed(t)
	must(createType(t, a, hour))
	first := a.state.BucketTypes["t"].Feed
	equal(t, "after another update", must(changeType(t, a, "request_rate:9")).FeedRetention.AsDuration(), time.Hour)
	must(changeType(t, a, day))
	equal(t, "with a longer retention", a.state.BucketTypes["t"].Feed, replica.Feed{ID: first.ID, Retention: 24 * time.Hour})
	for _, seconds := range []int{-60, 59, 367 * 86400} {
		_, err := changeType(t, a, fmt.Sprintf("feed_retention{seconds:%d}", seconds))
		equal(t, fmt.Sprint("the refused field for ", seconds), detailOf(err).GetField(), "feed_retention")
	}
	equal(t, "switched off", must(changeType(t, a, "feed_retention{}")).FeedRetention.AsDuration(), 0)
	must(changeType(t, a, hour))
	equal(t, "the id is new", a.state.BucketTypes["t"].Feed.ID != first.ID, true)
}

// A strict bucket type refuses, by name, each option that contradicts it. No type can become strict later.
func TestStrictBucketTypeOptions(t *testing.T) {
	a := newAgreed(t)
	isRefused := func(err error, field string) {
		t.Helper()
		if s := status.Convert(err); s.Code() != codes.InvalidArgument || !strings.HasPrefix(s.Message(), field) || !strings.Contains(s.Message(), "strict") {
			t.Errorf("got %v, want a refusal of %s", err, field)
		}
	}
	for option, field := range map[string]string{
		"r{number:1}": "r", "w{symbol:ALL}": "w", "dw{symbol:NONE}": "dw", "pr{number:1}": "pr", "pw{symbol:ALL}": "pw", "sloppy:true": "sloppy",
		"repair_blocking:true": "repair_blocking", "last_write_wins:true": "last_write_wins", "everywhere:true": "n", "data:DATA_KIND_SET": "data",
	} {
		_, err := createType(t, a, "strict:true "+option)
		isRefused(err, field)
	}
	created := must(createType(t, a, "strict:true"))
	equal(t, "created as strict", created.Strict, true)
	equal(t, "strict after an update", must(changeType(t, a, "default_ttl{seconds:60}")).Strict, true)
	_, err := changeType(t, a, "sloppy:true")
	isRefused(err, "sloppy")
	_, err = NewAdmin(a).UpdateBucketType(t.Context(), message[ringdv1.UpdateBucketTypeRequest](`bucket_type{name:"default" strict:true}`))
	isRefused(err, "strict")
}

func TestBucketTypesAreBounded(t *testing.T) {
	a := newAgreed(t)
	create := func(name, more string) error {
		_, err := NewAdmin(a).CreateBucketType(t.Context(), message[ringdv1.CreateBucketTypeRequest](`bucket_type{name:"`+name+`"}`+more))
		return err
	}
	for i := 0; len(a.state.BucketTypes) < bucketTypesMax-1; i++ {
		a.state.BucketTypes[fmt.Sprint("t", i)] = replica.NewBucketType(fmt.Sprint("t", i), 3)
	}
	equal(t, "the last type", create("t", ""), nil)
	for name, says := range map[string]string{"more": "the limit is 1000", "t": "exists already"} {
		if err := create(name, ""); status.Code(err) != codes.FailedPrecondition || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: %v, want %q", name, err, says)
		}
	}
	equal(t, "a type of a backup", create("restored", "restored:true"), nil)
	must(changeType(t, a, "r{number:1}"))
	// The log takes what an earlier release has proposed.
	next := must(a.state.Apply(state.Command{CreateBucketType: new(replica.NewBucketType("more", 3))}))
	equal(t, "bucket types", len(next.BucketTypes), bucketTypesMax+2)
}
