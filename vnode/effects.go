package vnode

import (
	"github.com/ringd/ringd/replica"
	"github.com/ringd/ringd/ring"
	"github.com/ringd/ringd/storage"
	"github.com/ringd/ringd/vnode/batch"
	"github.com/ringd/ringd/vnode/internal/records"
)

// Effects is what the caller of Step has to do.
type Effects struct {
	// Batch has the writes of the step, or is nil if nothing was written. The caller applies and
	// syncs it, and then sends a Synced event with ID. The batch belongs to the caller until then.
	Batch *storage.Batch
	ID    BatchID
	// Answers may be delivered before or after the batch is applied. The next Step reuses the slice.
	Answers []Answer
	// NewerState, if not zero, is a member that has a newer cluster state. The caller fetches that
	// state, and passes it to Step in an Installed event.
	NewerState ring.MemberID
	Notices    []Notice
	// Fetches are disk reads. The caller runs them in any goroutine after applying Batch, and then
	// passes them back to Step. There are none if Config.FetchesMax is 0.
	Fetches []*Fetch
	// Passes are joint writes that go on at another executor. The caller hands them over, in order,
	// after applying Batch.
	Passes []Pass
	// Touched says which readers of change feeds to wake. The next Step reuses the slice.
	Touched []replica.Touched
}

// BatchID numbers the batches of one executor in the order in which they are applied, from 1.
type BatchID = batch.ID

// Answer is a vnode's response to a request. Reply is copied from the request, so that the caller
// can match the two.
type Answer struct {
	Reply    any
	Envelope replica.Envelope
}

// Notice reports something that an operator may want to know.
type Notice struct {
	Kind      NoticeKind
	Partition ring.PartitionID
	Key       replica.Key // set for NoticeDamaged and NoticeEmptied
	Detail    string
}

// NoticeKind says what a Notice reports.
type NoticeKind uint8

const (
	// NoticeNewActor says that the vnode now issues writes under a new actor ID.
	NoticeNewActor NoticeKind = iota
	// NoticeOwnDots says that a message mentioned a write which this vnode coordinated, but does
	// not remember: the write's counter is higher than the vnode's own. So the vnode's disk was
	// rolled back, for example to a backup.
	NoticeOwnDots
	// NoticeCommitFailed says that a batch failed, and may or may not be on disk. The executor serves no more requests.
	NoticeCommitFailed
	// NoticeReadFailed says that the disk returned an error, or a corrupt record.
	NoticeReadFailed
	// NoticeSkew says that a received timestamp was more than Config.MaxSkew in the future, so the
	// vnode did not advance its clock to it.
	NoticeSkew
	// NoticeDamaged says that the object of Key is corrupt. Requests for it fail until a
	// replica.Restore replaces it by what the other owners have.
	NoticeDamaged
	// NoticeVnodeFailed says that the disk returned an error, and the vnode refuses requests for a while.
	NoticeVnodeFailed
	// NoticeVnodeServes says that the time for which the vnode refused requests is over. The vnode
	// accepts requests again, and they will show whether the disk works.
	NoticeVnodeServes
	// NoticeHintStored says that the vnode has stored a hint for a key.
	NoticeHintStored
	// NoticeHintRefused says that a hint was refused for lack of space.
	NoticeHintRefused
	// NoticeHintDropped says that a hint was corrupt. The owner for which the hint was kept has to
	// get the write from other owners.
	NoticeHintDropped
	// NoticeWhole says that the vnode had lost data, and has all of it again.
	NoticeWhole
	// NoticeRepeated says that an exactly-once request came again after this vnode had carried it out.
	NoticeRepeated
	// NoticeTwin says that an exactly-once request was carried out by two members. One of the two
	// attempts has no effect.
	NoticeTwin
	// NoticeLossAccepted says that the vnode had lost data, and that a person accepted the loss.
	// The vnode answers reads with the remaining data.
	NoticeLossAccepted
	// NoticeDropped says that the vnode owns nothing any more, and removed its data.
	NoticeDropped
	// NoticeCampaign says that a write to a strict key needs a second round trip, because the vnode
	// is not the key's Paxos leader.
	NoticeCampaign
	// NoticeIncomplete says that the vnode lacks data, and answers no reads until other owners have
	// sent it. The notice is not repeated after a restart.
	NoticeIncomplete
	// NoticeScanned says that the vnode has scanned all its records to build its Merkle trees.
	NoticeScanned
	// NoticeUnindexed says that there may be work for replica.BuildIndexes at this vnode, or for
	// replica.SweepIndexes.
	NoticeUnindexed
	// NoticeEmptied says that the vnode has removed many values from the bucket of Key, whose disk space can be freed.
	// If Key has no bucket, the sweep has removed most of one of the type's member-wide indexes.
	NoticeEmptied
	// NoticeUnsettled says that a transaction has left state at a key that must be cleaned up. The
	// notice is repeated only after the vnode has answered replica.Unsettled with IsClear.
	NoticeUnsettled
	// NoticeUnverified says that requests wait for the vnode to compare its records with its Merkle
	// trees, which replica.VerifyRecords requests must finish.
	NoticeUnverified
	// NoticeRebuildSource says that the vnode has read a page for another owner's rebuild.
	NoticeRebuildSource
)

// noticeKinds maps the events reported by a vnode's internal packages to their NoticeKind.
var noticeKinds = [...]NoticeKind{
	records.ReadFailed: NoticeReadFailed, records.Damaged: NoticeDamaged,
	records.NewActor: NoticeNewActor, records.OwnDots: NoticeOwnDots, records.Skew: NoticeSkew,
	records.HintStored: NoticeHintStored, records.HintDropped: NoticeHintDropped,
	records.Scanned: NoticeScanned, records.Unindexed: NoticeUnindexed,
	records.Unsettled: NoticeUnsettled, records.Emptied: NoticeEmptied,
}
