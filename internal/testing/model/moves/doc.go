// Package moves explores exhaustively what can happen to one key while its slot moves from member A
// to member D, or is rebuilt at D. X and Y own the other two slots. Further scenarios raise the
// number of replicas from 1 to 3 and from 3 to 5. The package has only tests.
//
// The scenarios combine writes and reads with old and new rings, members that learn of decisions
// late, crashes that lose unsynced data, lost stores, late messages, proposals that are decided
// late or never, cancelled moves, and a second move of the slot.
//
// # What the product decides
//
//   - Which requests a vnode admits, and how the status of its slot changes: vnode.AdmitEpoch,
//     vnode.RoleOf and vnode.SlotStatus (vnode_test.go).
//   - How the cluster state begins, finishes and cancels moves: State.Apply of cluster/state (log_test.go).
//   - The order of a move's stages, and whether it goes on after a comparison: handoff.MoveStage (mover_test.go).
//   - How objects are written, merged and compared: package causal and handoff.Compare (object_test.go).
//
// # What the model decides
//
// The model plays the network, the disks, the clients and the operator. It also stands in for the
// following parts of the product, whose state can't be copied at every step. No test compares them
// with the model. Their own tests and internal/testing/sim run the real code.
//
//   - The data of a vnode. The model carries out a vnode.SlotChange on its one key, and answers
//     after a sync. It begins a new incarnation after a restart or a loss, and refuses an AddSeen
//     from an earlier incarnation.
//   - Incomplete vnodes. An owner that lost its store is incomplete, and answers no reads. The
//     model counts its sources, and the owners that know of a rebuild, against
//     replica.SourcesNeeded.
//   - handoff.Session. A comparison reads both sides in one step, then sends the object, then the
//     seen writes. Package model, one folder up, has finer steps.
//   - Package upkeep. The model says when a member may begin a move, propose its end, take a slot,
//     compare with the other owners, and drop its leftovers.
//   - Package quorum. A read or a write needs the owners of a majority of the slots.
//
// # What is left out
//
// A move skips its stream, because the comparisons bring the same data. With one key, it compares
// only once before the fence. A move that is begun again forgets its last attempt, except for one
// message that may arrive late. There are no hints, no recoveries, and no bucket types with fewer
// owners than the partition has.
package moves
