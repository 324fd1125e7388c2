package site

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/replica"
)

var (
	bothWays = state.Direction{Sends: true, Receives: true}
	inward   = state.Direction{Receives: true}
	outward  = state.Direction{Sends: true}
)

// directions maps each ringdv1.LinkDirection to its state.Direction.
var directions = []state.Direction{
	ringdv1.LinkDirection_LINK_DIRECTION_BOTH: bothWays,
	ringdv1.LinkDirection_LINK_DIRECTION_PULL: inward,
	ringdv1.LinkDirection_LINK_DIRECTION_PUSH: outward,
}

// directionFrom converts d from its protobuf form. It returns the zero Direction for an unknown
// value.
func directionFrom(d ringdv1.LinkDirection) state.Direction {
	if d < 0 || int(d) >= len(directions) {
		return state.Direction{}
	}
	return directions[d]
}

func directionTo(d state.Direction) ringdv1.LinkDirection {
	return ringdv1.LinkDirection(slices.Index(directions, d))
}

func identityOf(clusterState *state.State) *ringdv1.SiteIdentity {
	return &ringdv1.SiteIdentity{
		ClusterId:  clusterState.ClusterID,
		Partitions: uint32(clusterState.Ring.Partitions()),
		Seed:       clusterState.Ring.Seed(),
	}
}

func loginFrom(l *ringdv1.SiteLogin) state.LinkLogin {
	return state.LinkLogin{
		TLS: l.Tls || cmp.Or(l.Ca, l.ServerName, l.User, l.Password, l.Certificate, l.Key) != "",
		CA:  l.Ca, ServerName: l.ServerName, User: l.User, Password: l.Password, Certificate: l.Certificate, Key: l.Key,
	}
}

// linkTo converts l to its protobuf form, omitting its status and its secrets.
func linkTo(clusterState *state.State, l state.Link) *ringdv1.SiteLink {
	out := &ringdv1.SiteLink{
		Site:        l.Site,
		ClusterId:   l.ClusterID,
		Partitions:  uint32(l.Partitions),
		Dials:       l.Dials(),
		OwnName:     l.OwnName,
		Addresses:   slices.Clone(l.Addresses),
		Tls:         l.Login.TLS,
		User:        l.Login.User,
		CopyRate:    l.CopyRate,
		FirstExpiry: firstExpiry(l.Login),
	}
	for _, name := range l.TypeNames() {
		e := endOf(clusterState, l, name)
		out.Types = append(out.Types, &ringdv1.LinkedType{
			BucketType: name,
			Direction:  directionTo(e.direction),
			Cells:      uint32(e.cellCount()),
			Strict:     e.bucketType.Linearizable,
			Home:       isHome(e.bucketType),
			ReadOnly:   e.bucketType.Sharing.ReadOnly,
		})
	}
	return out
}

// refusal returns an error that retrying won't fix: an operator has to act on it.
func refusal(format string, args ...any) *replica.Error {
	return replica.Errorf(replica.KindPrecondition, format, args...)
}

// printable sanitises text from another site: it truncates the text, and replaces unprintable
// characters.
func printable(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return ' '
	}, fmt.Sprintf("%.600s", text))
}
