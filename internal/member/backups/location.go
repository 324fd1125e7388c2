package backups

import (
	"context"

	"github.com/ringd/ringd/internal/base/event"
)

// warnOfUnusableLocation reports an event unless the location is prepared for this member's key.
// Other members take over the work of one with wrong settings, so good backups would hide the mistake.
func (c Config) warnOfUnusableLocation(ctx context.Context) {
	if err := c.checkLocation(ctx); err != nil && ctx.Err() == nil {
		event.BackupLocationUnusable.Report(c.Logger, "error", err.Error())
	}
}

func (c Config) checkLocation(ctx context.Context) error {
	v, err := c.openVault()
	if err != nil {
		return err
	}
	defer v.Close()
	return v.CheckMark(ctx)
}
