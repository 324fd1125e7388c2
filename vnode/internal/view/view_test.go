package view_test

import (
	"testing"
	"time"

	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/replica/causal"
	"github.com/ringd/ringd/vnode/internal/parttest"
	"github.com/ringd/ringd/vnode/internal/view"
)

func TestTombstonesAreRetainedForFeedsAndSites(t *testing.T) {
	v, k := parttest.New(t), parttest.Key("k")
	dot := causal.Dot{Actor: 7, Counter: 1}
	isForgettable := func(age time.Duration) bool {
		s := causal.Sibling{Dot: dot, Tombstone: true, Time: causal.HLC(0).Next(v.View.TimeReached.Add(-age))}
		return v.View.IsForgettable(k, causal.Write(causal.Object{}, causal.Context{}, s), causal.Vector{}.With(dot))
	}
	v.Equal("without a feed", isForgettable(0), true)
	v.View.Types["t"] = view.BucketType{Feed: replica.Feed{ID: 1, Retention: time.Hour}, LastWriteWins: true}
	v.Equal("after two retentions", isForgettable(2*time.Hour), false)
	v.Equal("after three retentions", isForgettable(3*time.Hour), true)
	v.View.HeardUpTo = map[string]time.Time{"t": v.View.TimeReached.Add(-5 * time.Hour)}
	v.Equal("while a site is away", isForgettable(3*time.Hour), false)
}

func TestFullDiskRefusesDeletionsLast(t *testing.T) {
	v := parttest.New(t)
	allowed := func() []bool { return []bool{v.View.CheckSpace(false) == nil, v.View.CheckSpace(true) == nil} }
	v.Equal("with room", allowed(), "[true true]")
	v.View.RefusesWrites = true
	v.Equal("nearly full", allowed(), "[false true]")
	v.View.RefusesDeletions = true
	v.Equal("full", allowed(), "[false false]")
}
