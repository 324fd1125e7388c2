// Package quotas tracks how much of each storage quota is used, so that a member can refuse a write
// without asking another member.
//
// The store shows each applied batch to the [Tracker], which notes how much has changed in each
// partition of each quota (changes.go). The first reachable owner of a partition scans its records
// when enough has changed (measure.go). Every member asks the others for their results, and adds
// them up (exchange.go). None of this runs in a cluster without quotas. DESIGN.md has the reasons.
package quotas
