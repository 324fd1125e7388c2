// Package pubsub has the commands that publish to topics, and subscribe to them.
package pubsub

import (
	"github.com/spf13/cobra"

	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
)

// Commands returns the commands of this package.
func Commands(ctl *cli.Session) []*cobra.Command {
	return []*cobra.Command{publishCommand(ctl), subscribeCommand(ctl)}
}
