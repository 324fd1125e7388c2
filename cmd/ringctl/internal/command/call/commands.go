// Package call has the commands that call methods of services, and inspect their entities.
package call

import (
	"github.com/spf13/cobra"

	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
)

// Commands returns the commands of this package.
func Commands(ctl *cli.Session) []*cobra.Command {
	return []*cobra.Command{callCommand(ctl), entityCommand(ctl)}
}
