// Package pacing keeps one application's work from slowing down the others. It applies the rate
// limits of users and bucket types, and makes a tenant's scans and large writes keep to its share while
// other tenants use a congested member. internal/access/admission/DESIGN.md has the reasons.
//
// The caller passes each request to [Pacer.Arrive]. A request that reads many keys gets its context
// from [Pacer.WithScan], and reads each page inside [ReadPage]. An entity's timer or message
// begins after [Pacer.AwaitTurn].
package pacing
