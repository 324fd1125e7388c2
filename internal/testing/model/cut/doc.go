// Package cut explores exhaustively how a backup keeps transactions whole. The package has only tests.
//
// A transaction uses two keys, each at three owners that get a state at any time or miss it.
// Meanwhile a backup has two owners of each key watch, scans the keys, and reads the reported ones
// again until none is reported. A watching owner may restart, or lose its slot. A backup that ends
// must have each transaction wholly or not at all, and with it what the transaction has read.
//
// The model has no hold and no clock, because safety needs neither. It has its own version of the
// protocol, which internal/feature/backup/cut/DESIGN.md explains.
package cut
