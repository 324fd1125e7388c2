// Package keeper does a member's background work: it moves slots, delivers hints, compares replicas, and removes what has
// expired. Package upkeep decides what to do, and the ops of package handoff decide what to send. This package drives both
// with goroutines and timers, and sends their messages through the member's coordinator.
//
// [Keeper.Run] steps the machine of package upkeep, and [Keeper.Do] carries out each action that the machine returns. All
// ops of package handoff share one limit on the bytes per second (transfers.go).
//
// The keeper also carries out what a person asks for: a comparison (compare.go), the acceptance of a loss (incomplete.go),
// the salvage of a former member's directory (salvage.go), and the drop of a bucket (drop.go).
//
// The caller has to pass on the notices of the vnodes, and to call [Keeper.Rouse] when the agreed state changes.
package keeper
