package redis

import (
	"testing"

	"github.com/ringd/ringd/internal/base/memory"
)

func TestALargeCommandGetsItsTurnWhileOtherClientsHoldThePool(t *testing.T) {
	limits := memory.NewLimits(memory.Divide(memory.Min))
	limits[memory.HTTPBodies].Add(memory.Min)
	first, second := memoryShare{budget: limits[memory.RedisBuffers]}, memoryShare{budget: limits[memory.RedisBuffers]}
	const large = 8 << 20
	switch {
	case first.take(large):
		t.Error("a connection got more than the room, although it could have waited for its client")
	case !first.takeUrgent(large) || !first.takeUrgent(2*large):
		t.Error("a lone command was refused")
	case first.takeUrgent(1):
		t.Error("a connection has grown although it holds more than is free")
	case second.takeUrgent(large) || second.mayOverdraw(large):
		t.Error("a second connection has exceeded the room")
	case !second.take(ownBytes):
		t.Error("a small command was refused")
	}
}

func TestNoUserTakesAllBuffers(t *testing.T) {
	const most, command = 16 << 20, 100 << 10
	budget := memory.Unpooled(most)[memory.RedisBuffers]
	stalled, next := memoryShare{budget: budget}, memoryShare{budget: budget}
	stalled.force(most + ownBytes)
	stalled.setTenant(1)
	next.setTenant(1)
	if next.take(command) || next.takeUrgent(command) {
		t.Error("the same user has exceeded the budget")
	}
	next.setTenant(2)
	if !next.take(command) || !next.takeUrgent(command) {
		t.Error("another user was refused")
	}
	if next.take(most / 16) {
		t.Error("another user has exceeded its share")
	}
}
