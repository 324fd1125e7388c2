// Package site replicates bucket types between this cluster and other clusters, called sites. It
// runs one member's share of that work.
//
// A link starts replicating writes in these steps:
//
//  1. An operator asks any member of one site for the link (link.go). The member offers it to the
//     other site (offer.go). Both try the change on their cluster states first, and then share the
//     types (sharing.go) and record the link.
//  2. Each member of the dialling site finds the link in the cluster state (run.go), and starts a
//     dialer for each bucket type (dialer.go). The dialer replicates the cells of each partition in
//     which this member is the first reachable owner (claim.go).
//  3. The dialer opens a connection for these cells to any member of the other site (accept.go).
//     Both ends check the other's hello (link_end.go), and are alike from then on (connection.go).
//  4. Each end drives a pass.Session (driver.go), or an end of a mirror if the type is strict (mirrors.go).
//  5. The ends report to each other how far they have got (report.go). Each member keeps that for
//     its connections (status_table.go). One member of each site asks all others
//     (collect_status.go), and merges their answers (status.go). An error outlives its connection
//     (flow_failure.go).
//
// A connection holds no durable state. It closes on any error, and whenever its parameters change.
// The next connection resumes from the state of the vnodes. Connections whose cells (subsets of the
// keys) overlap only repeat each other's work.
//
// A promotion (promote.go) makes this site the home of a bucket type: the only site that accepts
// its strict writes and exactly-once increments. It queries the other sites over the connections
// (question.go), and waits for the former home to grant the handover (handover.go).
//
// The caller must run [Service.Run] in a goroutine, and call [Service.Follow] for each new cluster
// state.
package site
