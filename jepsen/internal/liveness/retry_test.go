package liveness

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestResolveWaitsOnlyForTheRecovery(t *testing.T) {
	for answeredAfter, want := range map[time.Duration]bool{0: true, RecoveredWithin: true, 2 * RecoveredWithin: false} {
		synctest.Test(t, func(t *testing.T) {
			ended := time.Now()
			err := Resolve(t.Context(), ended, func() error {
				if time.Since(ended) < answeredAfter {
					return errors.New("unknown")
				}
				return nil
			})
			if (err == nil) != want {
				t.Errorf("with an answer after %v, the error is %v", answeredAfter, err)
			}
		})
	}
}
