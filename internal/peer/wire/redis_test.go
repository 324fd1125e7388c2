package wire

import (
	"errors"
	"testing"

	"github.com/ringd/ringd/replica"
)

func TestGoldenFrameOfRedis(t *testing.T) {
	messages := []replica.Message{replica.RedisBatch{Body: []byte("b\xff")}, replica.RedisAnswer{Body: []byte("a\x00")}}
	checkGolden(t, frameOf(t, messages, false), "testdata/frame.v7-redis.hex")
}

func TestRedisBatchesNeedVersion7(t *testing.T) {
	m := replica.RedisBatch{}
	if old, present := describe(m).CheckVersion(m, 6), describe(m).CheckVersion(m, 7); !errors.Is(old, ErrUnsendable) || present != nil {
		t.Errorf("with version 6: %v; with version 7: %v", old, present)
	}
}

func TestARefusedRedisAnswerLeavesTheOutcomeOpen(t *testing.T) {
	it := NewItem(replica.Envelope{Message: replica.RedisAnswer{}})
	if it.Fail(replica.Errorf(replica.KindOverloaded, "too many answers wait")); !it.Env.Message.(replica.Failure).Err.MaybeApplied {
		t.Error("the sender is told that its commands were not applied")
	}
}
