// Package member wires the components of one ringd process together. The components are in
// subpackages. Each gets its dependencies through a Config, and none can reach the Member.
//   - ports accepts connections, and checks certificates and logins.
//   - coordinator admits requests and executes them. It also estimates the time of day.
//   - maintenance does the background work, such as rebalancing, hinted handoff and anti-entropy.
//   - data holds the store and the vnodes, and watches the disk.
//   - backups runs the scheduled backups, and cuts tells them which keys transactions have used.
//   - services routes service calls to the members that run them.
//   - topics connects the publish/subscribe hub to the cluster.
//   - elastic joins and leaves the cluster without an operator.
//   - pods follows a Kubernetes StatefulSet.
//   - stoppolicy decides whether a member may stop, from the facts that stopcheck collects.
//   - observe records requests in the metrics, and crowded tracks keys with too many siblings.
//
// start.go opens the components in order, features.go lists their background work, and stop.go
// closes them. The other files validate the configuration, or adapt the components to the
// interfaces of other packages. Client requests arrive through admin.Backend and request.Member,
// which Member implements. handler.go dispatches the messages of other members.
//
// The tests of features are in tests/integration. They reach into a member through [InternalsOf].
//
// The caller of [Start] has to watch [Member.Failed], and to call [Member.Close] once.
package member
