package main

import (
	"encoding/json"

	"github.com/spf13/cobra"

	"github.com/ringd/ringd/jepsen/internal/workload"
)

// readerCommand is the hidden command for the processes of the workload "feed".
func readerCommand() *cobra.Command {
	return &cobra.Command{
		Use:    workload.ReaderCommand + " CONFIG",
		Hidden: true,
		Args:   cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			var c workload.ReaderConfig
			if err := json.Unmarshal([]byte(args[0]), &c); err != nil {
				return err
			}
			return workload.ReadFeeds(cmd.Context(), c, cmd.OutOrStdout(), cmd.ErrOrStderr())
		},
	}
}
