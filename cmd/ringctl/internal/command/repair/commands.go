// Package repair has the commands that verify, repair and purge replicas, and the commands for
// disaster recovery.
package repair

import (
	"github.com/spf13/cobra"

	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
)

// Commands returns the commands of this package.
func Commands(ctl *cli.Session) []*cobra.Command {
	return []*cobra.Command{
		repairCommand(ctl), verifyCommand(ctl), scrubCommand(ctl), purgeCommand(ctl),
		recoverCommand(ctl), salvageCommand(ctl),
	}
}
