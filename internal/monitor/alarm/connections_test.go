package alarm

import (
	"testing"

	"github.com/ringd/ringd/cluster/state"
	"github.com/ringd/ringd/internal/monitor/reading"
)

func TestRefusedClientsRaiseTheAlarmAtEveryPort(t *testing.T) {
	for before, want := range map[reading.Connections]bool{
		{Listener: "grpc", Kind: "client"}:     true,
		{Listener: "grpc", Kind: "member"}:     true,
		{Listener: "http", Kind: "api"}:        true,
		{Listener: "redis", Kind: "client"}:    true,
		{Listener: "sentinel", Kind: "client"}: true,
		{Listener: "http", Kind: "client"}:     false,
		{Listener: "grpc", Kind: "unused"}:     false,
		{Listener: "redis", Kind: "unused"}:    false,
		{Listener: "gossip", Kind: "unused"}:   false,
	} {
		now := before
		now.Refused++
		found := connectionsRefused(ruleInput{
			Reading: &reading.Reading{State: new(state.State), Connections: []reading.Connections{now}},
			before:  &reading.Reading{Connections: []reading.Connections{before}},
		})
		if got := len(found) > 0; got != want {
			t.Errorf("a refusal of kind %s at the port %s: found %v", now.Kind, now.Listener, found)
		}
	}
}
