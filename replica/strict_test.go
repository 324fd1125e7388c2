package replica_test

import (
	"errors"
	"testing"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/crdt"
)

func fieldOf(err error) string {
	if e, ok := errors.AsType[*replica.Error](err); ok {
		return e.Field
	}
	return ""
}

func TestStrictBucketTypeRefusesPropertiesWithoutEffect(t *testing.T) {
	for field, change := range map[string]func(*replica.BucketType){
		"":                func(t *replica.BucketType) { t.DefaultTTL, t.PR, t.RequestRate = 5, replica.Quorum, 7 },
		"r":               func(t *replica.BucketType) { t.R = 1 },
		"w":               func(t *replica.BucketType) { t.W = replica.All },
		"dw":              func(t *replica.BucketType) { t.DW = replica.None },
		"pr":              func(t *replica.BucketType) { t.PR = 1 },
		"pw":              func(t *replica.BucketType) { t.PW = 3 },
		"sloppy":          func(t *replica.BucketType) { t.NoSloppy = false },
		"repair_blocking": func(t *replica.BucketType) { t.RepairBlocking = true },
		"n":               func(t *replica.BucketType) { t.Everywhere = true },
		"last_write_wins": func(t *replica.BucketType) { t.LastWriteWins = true },
		"data":            func(t *replica.BucketType) { t.Data.Kind = crdt.Set },
	} {
		bucketType := replica.NewStrictBucketType("locks", 3)
		change(&bucketType)
		if err := bucketType.Validate(3); fieldOf(err) != field {
			t.Errorf("got %v, want an error about %q", err, field)
		}
	}
}

func TestStrictRequestsWaitForAMajority(t *testing.T) {
	bucketType := replica.NewStrictBucketType("locks", 5)
	q, err := replica.Resolve(bucketType, replica.Options{R: 1, W: 1})
	if err != nil || q.R != 3 || q.W != 3 || q.Sloppy || !q.Linearizable {
		t.Errorf("a request for one answer gets %+v, %v", q, err)
	}
	for field, o := range map[string]replica.Options{"r": {R: replica.All}, "w": {W: 4}, "sloppy": {Sloppy: replica.On}} {
		if _, err := replica.Resolve(bucketType, o); fieldOf(err) != field {
			t.Errorf("%+v: got %v, want an error about %q", o, err, field)
		}
	}
}
