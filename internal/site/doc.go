// Package site runs a member's part of the links between its cluster and other clusters, the sites.
//
// A link comes to carry writes this way:
//
//  1. An operator asks any member of one site for the link (link.go). The member offers it to the other site (offer.go). Both
//     try the change on their agreed states first, and then share the types (sharing.go) and record the link.
//  2. Each member of the dialling site finds the link in the agreed state (run.go), and starts a dialer for each bucket type
//     (dialer.go). The dialer takes the cells of the partitions whose first owner that is up the member is (claim.go).
//  3. The dialer opens a *line* for these cells to any member of the other site (accept.go). Both ends check the other's hello
//     (terms.go), and are alike from then on (line.go).
//  4. Each end drives a pass.Session (driver.go), or an end of a mirror if the type is strict (mirrors.go).
//  5. The ends report to each other how far they have got (report.go). Each member keeps that for its lines (ledger.go). One
//     member of each site asks all others (survey.go), and merges their answers (status.go). An error outlives its
//     line (fault.go).
//
// A line holds nothing that has to last. It ends at any fault, and whenever its terms change; the next one goes on from what
// the vnodes know. Lines whose cells overlap only repeat each other's work.
//
// A promotion (promote.go) asks the other sites over these lines (question.go), and waits for its grant (handover.go).
//
// The caller owes a goroutine for [Service.Run], and a call of [Service.Follow] for each new agreed state.
package site
