// Package backingup reads a cluster into a backup. It finds changes and deletions by comparing the
// cluster's records with those of the earlier backups. Both come in the same order, so neither is
// held in memory.
package backingup
