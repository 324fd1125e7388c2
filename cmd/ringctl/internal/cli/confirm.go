package cli

import (
	"context"

	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
)

// ConfirmDeletion asks whether to delete what, unless the flag --yes was given. It returns an error unless the answer is yes.
func (s *Session) ConfirmDeletion(ctx context.Context, what string, yes bool) error {
	if yes {
		return nil
	}
	if !s.InTerminal {
		return exit.New(exit.Usage, "give --yes to delete "+what, "the input is no terminal, so that delete can't ask")
	}
	if ok, err := s.Ask(ctx, "Delete "+what+"?"); ok || err != nil {
		return err
	}
	return exit.New(exit.Failed, "", "nothing was deleted, as you said")
}
