// Package onewriter checks real members against a model in memory. Each key has one writer, which
// sends one operation at a time. So every read has to show exactly what was acknowledged. The only
// excuse is an outcome that the caller was told is unknown.
//
// A run starts a cluster, and plays episodes on it:
//
//   - episode.go generates an episode: writes, a fault, more writes, writes at the member that was
//     down, and reads. themes.go has the outlines.
//   - faults.go has the faults, and members.go the cluster that they break. slow.go has slow disks
//     and links. steady.go has the clients that work all through a change of the members.
//   - types.go has the bucket types, and changes their settings.
//   - operations.go and reads.go have a row for each operation and each read method. A row has a
//     column for each front end: HTTP, gRPC, the Go client, ringctl and the Redis port. The files
//     generate_*.go generate the random requests, and each front end has a file. txn_front_ends.go
//     sends transactions.
//   - write.go and judge.go send requests, and pass their answers to package model. retry.go
//     resolves unknown outcomes.
//   - answers.go reports the requests that fail without a fault.
//   - report.go counts outcomes, and prints the trace of a key that has failed: its operations and
//     the cluster's events.
//
// [RunSites] starts linked sites instead, and has an operator work on them. Package ledger is its judge.
//
//   - sites_run.go plays a run and prints the traces. site.go has a site's processes, and
//     site_proxy.go the proxy between two sites.
//   - operator.go has the table of actions. operator_links.go, operator_homes.go and
//     operator_disks.go carry them out, and tell the ledger what the commands have printed.
//   - site_writes.go has the clients, and site_status.go the promises of "site status".
//
// [RunDisasters] has the same clients and the same judge, on one cluster.
//
//   - disasters.go plays a run, and has the table of actions and the checks that follow each.
//   - disasters_snapshots.go, disasters_copies.go, disasters_takeovers.go, disasters_members.go,
//     disasters_gateway.go and disasters_restores.go carry them out.
package onewriter
