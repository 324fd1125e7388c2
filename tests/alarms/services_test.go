package alarms

import (
	"context"
	"path/filepath"
	"time"

	"github.com/ringd/ringd/internal/testing/proctest"
	"github.com/ringd/ringd/internal/testing/wait"
)

func faultyHandlers(t *trial) {
	t.start(1, proctest.Program(filepath.Join(proctest.Build(t.T, "", "./tests/alarms/faultymember"), "faultymember")))
	call := func(ctx context.Context, key, method string) error {
		ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
		defer cancel()
		_, err := t.client.Service("jobs").Call(ctx, key, method, []byte("{}"))
		return err
	}
	wait.For(t.T, "a timer", func(ctx context.Context) error { return call(ctx, "alice", "tick") })
	t.show(problem{
		what: "a handler of an entity with a timer hangs, that of another entity panics, and a message is refused",
		cause: func() {
			wait.For(t.T, "a message", func(ctx context.Context) error { return call(ctx, "bob", "send") })
			_ = call(t.Context(), "alice", "hang") // these calls fail
			for range 3 {
				_ = call(t.Context(), "bob", "panic")
			}
		},
		mend: func() {
			t.waitForLine("m0", `ringd_service_problems\{alarm="handler_stuck",service="jobs"\} 1`)
			wait.For(t.T, "the release", func(ctx context.Context) error { return call(ctx, "carol", "release") })
		},
		raises: []alarm{
			{"handler_stuck", "m0", `hang does not return.*jobs key "alice"`},
			{"timers_late", "m0", `jobs key "alice"`},
			{"messages_late", "m0", `jobs key "bob"`},
			{"entity_failing", "m0", `jobs key "bob"`},
		},
	})
}
