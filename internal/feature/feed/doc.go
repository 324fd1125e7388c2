// Package feed serves the readers of change feeds. It runs at the member that the reader is
// connected to, which need not own any partition.
//
// [Follow] serves a reader that keeps its own positions, and [GroupManager.Follow] one reader of a
// group. Both wait until package wake reports that a partition may have new changes, ask an owner
// for a page of changes (quorum.NewChanges), and pass it on. The owners keep the logs
// (vnode/internal/changelog). DESIGN.md says why no change is missed.
//
// [GroupManager.Poll] serves a reader that polls a consumer group instead of keeping a stream open.
// A [ShortPositionCodec] turns the positions of all partitions into one short position, with the
// help of [PositionBaseStore].
//
// [GroupManager] also lists and deletes consumer groups, and refuses those that have lost their
// positions. A [GroupMonitor] lists them for metrics and alarms, and removes those of deleted bucket
// types.
package feed
