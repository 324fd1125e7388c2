package main

import (
	"encoding/json"

	"github.com/spf13/cobra"

	"github.com/ringd/ringd/jepsen/internal/workload"
)

// holderCommand is the hidden command for the processes of the workload "locks".
func holderCommand() *cobra.Command {
	return &cobra.Command{
		Use:    workload.HolderCommand + " CONFIG",
		Hidden: true,
		Args:   cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			var c workload.HolderConfig
			if err := json.Unmarshal([]byte(args[0]), &c); err != nil {
				return err
			}
			return workload.Hold(cmd.Context(), c)
		},
	}
}
