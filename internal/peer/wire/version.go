package wire

// VersionMin and VersionMax are the oldest and the newest version of the protocol that this release speaks.
//
//   - Version 4 is that of release 0.1.
//   - Version 5 sends large messages in pieces, and lets a replica.Store leave out values that the receiver has.
//   - Version 6 adds the messages of strict keys, change feeds and services.
//   - Version 7 adds direct connections, which need no gRPC, and the messages of ranges, sites and Redis' keys.
//   - Version 8 adds replica.Revert and replica.Reads. A forwarded write can be resent or handed
//     on, be a patch, or require that its key has a value.
//   - Version 9 adds replica.Ping, replica.ChangedKeys and replica.ScanVersions. A member that stops sends a go-away.
//   - Version 10 lets reads and campaigns ask for a verified answer (replica.Read.Verified).
//     It adds replica.MemberScan.
//     A forwarded write can be a JSON Patch, keep the expiry, or stage a patch for a transaction.
//   - Version 11 adds no message. It stands for the capabilities of release 0.7. A vnode can gather
//     transfers (replica.Transfer.Run), and add the objects to a page of versions. Earlier ones ignore both requests.
//   - Version 12 adds no message. It stands for the capabilities of release 0.9.
//     Frames and hellos say how far a member's disk is synced.
const (
	VersionMin = 4
	VersionMax = 12
)

// Each constant is the first version of the protocol that has a feature. A member of an older
// version is never sent a request that needs the feature.
const (
	// Release 0.2.
	OmitsValuesSince = 5 // a Store may leave out values that the receiver has
	PiecesSince      = 5 // large messages are sent in pieces
	strictSince      = 6 // strict keys
	callsSince       = 6 // change feeds and services

	// Release 0.3.
	DirectSince   = 7 // direct connections, without gRPC
	TopicsSince   = 7 // streams for pub/sub topics
	offersSince   = 7 // conditional Paxos accepts (Accept.IsOffer); an older member would ignore the condition
	findNewSince  = 7 // asking an owner which keys it has no record of (FindNew)
	dropSince     = 7 // requests to remove the keys of a bucket (DropBucket)
	rangesSince   = 7 // reads of key ranges in several partitions (Ranges)
	redisSince    = 7 // forwarded batches of Redis commands (RedisBatch)
	sitesSince    = 7 // replication between sites
	mirroredSince = 7 // Write.Mirrored, which copies a strict key from another site
	awaitSince    = 7 // long polls of change feeds (AwaitChanges), feeds of one collection, and replica.Digests

	// Release 0.4.
	revertSince      = 8 // undoing local writes at a site that should only receive (Revert)
	ReadsSince       = 8 // many strict keys in one read
	writeFieldsSince = 8 // forwarded writes with the fields Patch, IfExists, Since or Step

	// Release 0.5.
	pingSince     = 9 // checking that a member is responsive (Ping)
	refusalsSince = 9 // a strict key can record that it refused a retried write (Write.KeepsRefusal)
	GoAwaySince   = 9 // a member that stops sends a go-away frame
	keyLogSince   = 9 // listing a vnode's recently changed keys (ChangedKeys) or key versions (ScanVersions)

	// Release 0.6.
	memberScanSince  = 10 // one page of a range for all partitions of a member (MemberScan)
	messagesSince    = 10 // messages between entities (replica.TargetMessages)
	jsonPatchesSince = 10 // forwarded writes with Patch.Format, or with both a Patch and a Step

	// Release 0.9.
	PositionsSince = 12 // members tell each other how far their disks are synced
)
