package wire

import (
	"testing"

	"github.com/ringd/ringd/replica"
)

func TestGoldenFrameOfRedis(t *testing.T) {
	messages := []replica.Message{replica.RedisBatch{Body: []byte("b\xff")}, replica.RedisAnswer{Body: []byte("a\x00")}}
	checkGolden(t, frameOf(t, messages, false), "testdata/frame.v7-redis.hex")
}

func TestARefusedRedisAnswerLeavesTheOutcomeOpen(t *testing.T) {
	it := NewItem(replica.Envelope{Message: replica.RedisAnswer{}})
	if it.Fail(replica.Errorf(replica.KindOverloaded, "too many answers wait")); !it.Env.Message.(replica.Failure).Err.MaybeApplied {
		t.Error("the sender is told that its commands were not applied")
	}
}
