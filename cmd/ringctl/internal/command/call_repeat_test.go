package command

import (
	"testing"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
)

func TestOnlyExactlyOnceCallsAreRepeated(t *testing.T) {
	s, id := start(t), client.NewRequestID().String()
	for _, line := range []string{"call s k m --delivery at-least-once --request-id", "call s k m --delivery at-most-once --request-id"} {
		s.fails(exit.Usage, "needs --delivery exactly-once", words(line, id)...)
	}
}
