// Package replica defines the messages and errors that coordinators and vnodes exchange, and the
// properties of bucket types that decide how many replicas a request waits for.
//
// Nothing here encodes or sends. internal/peer/wire translates the messages that travel between
// members, and internal/request translates what clients see.
//
// # Messages
//
// The coordinator is the member that carries out a client's request. Forward and Ping go to the
// coordinator of another member. Every other message goes to one vnode, or comes from one as the
// answer to a request. Any request may be answered by Failure instead of the answer in the table.
// In the table, "its own vnode" is the vnode of the same partition at the sending member: such
// messages never leave the member.
//
//	request          from → to                                     answer
//
//	Put and delete (package quorum)
//	Forward          member that is no owner → owner, fallback;    ForwardAnswer
//	                 owner whose vnode refuses → owner, fallback;
//	                 owner of a large key → first owner
//	Coordinate       coordinator → its own vnode                   Prepared, then Committed; or AskOthers, AskPresent or Repeated
//	Store            coordinator → other owners, copies,           StoreAnswer
//	                 fallbacks
//	Heads            coordinator → other owners, after AskOthers   HeadsAnswer
//	FindNew          coordinator → owners, for many puts with      FindNewAnswer
//	                 IfAbsent
//
//	Put and delete a strict key (package quorum)
//	Forward          any member → first owner that is up           ForwardAnswer
//	Ping             member whose Forward is late → owners         PingAnswer
//	Propose          coordinator → its own vnode                   Campaign or Proposed, then Committed; or Disputed
//	Prepare          coordinator → other owners, after Campaign    Promise or Outbid
//	Accept           coordinator → other owners, after Proposed;   Accepted or Outbid
//	                 an offer → one other owner
//
//	Transactions in one phase (package quorum)
//	Transact         any member → coordinator of joint writes      TransactAnswer
//	BeginJoint       coordinator → its own vnodes                  JointBegun
//	JointOffer       coordinator → other owners                    Accepted
//	Prepare          coordinator that recovers → all owners        Promise
//	PendingJoint     coordinator that recovers → its own vnodes    Committed
//	EndJoint         coordinator → its own vnodes                  Committed
//
//	Get and list (package quorum)
//	Read             coordinator → owners, fallbacks               ReadAnswer
//	Reads            coordinator → members that own strict keys    ReadsAnswer
//	Store            coordinator → owners that lacked something    StoreAnswer
//	List             coordinator → owners                          ListAnswer
//	Parts            coordinator → owners                          PartsAnswer
//	MemberScan       coordinator → members that own partitions     MemberPage
//	Ranges           coordinator → members that own partitions     RangesAnswer
//	Range            member that has got Ranges → its own vnodes   PartsAnswer
//	Changes          coordinator → one owner                       ChangesAnswer
//	Digests          coordinator → other owners, after Changes     DigestsAnswer
//	AwaitChanges     member with readers → their sources           AwaitChangesAnswer
//	Call             member → a member that runs the service       CallAnswer
//	RedisBatch       member → first owner that answers             RedisAnswer
//
//	Anti-entropy (package handoff: Session)
//	BeginSession     member that compares → its own vnode, peer    StatusAnswer
//	Hashes           member that compares → both                   HashesAnswer
//	Entries          member that compares → both                   EntriesAnswer
//	ChangedKeys      member that compares → both                   ChangedKeysAnswer
//	ScanVersions     member that compares → both                   ScanVersionsAnswer
//	Heads            member that compares → both                   HeadsAnswer
//	Fetch            member that compares → the one that has more  FetchAnswer
//	Transfer         member that compares → the one that has less  TransferAnswer
//	AddSeen          member that compares → both                   AddSeenAnswer
//	EndSession       member that compares → both                   EndSessionAnswer
//
//	Move a slot (package handoff: Move)
//	BeginMove        old owner → new owner                         BeginMoveAnswer
//	ReadObjects      owner → its own vnode                         ScanObjectsAnswer
//	ReadKeyLog       owner → its own vnode                         ReadKeyLogAnswer
//	RetainKeyLog     owner → its own vnode                         RetainKeyLogAnswer
//	EraseKeyLog      member → its own vnode                        EraseKeyLogAnswer
//	ScanObjects      old owner → its own vnode                     ScanObjectsAnswer
//	Transfer         old owner → new owner                         TransferAnswer
//	(all anti-entropy messages, several times)
//	TrimTrees        old owner → both                              TrimTreesAnswer
//	Fence            old owner → its own vnode                     FenceAnswer
//	FenceStatus      old owner → its own vnode                     FenceStatusAnswer
//	CompleteMove     old owner → new owner                         CompleteMoveAnswer
//
//	Take over and give up a slot (package handoff/upkeep)
//	TakeSlot         new owner → its own vnode                     BeginMoveAnswer
//	Status           member that rebuilds a slot → other owners    StatusAnswer
//	OldRingRefused   member that rebuilds a slot → its own vnode   OldRingRefusedAnswer
//	Leftovers        former owner → its own vnode                  LeftoversAnswer
//	Transfer         former owner → owners                         TransferAnswer
//	DropLeftovers    former owner → its own vnode                  DropLeftoversAnswer
//	Surplus          owner → its own vnode                         SurplusAnswer
//	DropSurplus      owner → its own vnode                         DropSurplusAnswer
//
//	Hinted handoff (package handoff: Delivery)
//	Status           fallback → owner                              StatusAnswer
//	Hints            fallback → its own vnode                      HintsAnswer
//	Transfer         fallback → owner                              TransferAnswer
//	DropHints        fallback → its own vnode                      DropHintsAnswer
//	AddSeen          fallback → owner                              AddSeenAnswer
//	HintCount        any member → its own vnode                    HintCountAnswer
//
//	Restore a corrupt record (package handoff: Restore)
//	Read             owner → other owners                          ReadAnswer
//	Restore          owner → its own vnode                         RestoreAnswer
//
//	Recover from lost data (package handoff/upkeep; AcceptLoss: internal/member)
//	Status           owner → its own vnode                         StatusAnswer
//	LossStatus       owner → its own vnode                         LossAnswer
//	Suspects         owner → its own vnode                         SuspectsAnswer
//	AcceptLoss       owner → its own vnode                         LossAnswer
//
//	Copy a cell to another site (internal/feature/site)
//	ExportLog        member at one end of a link → source          ExportAnswer
//	ExportRange      member at one end of a link → source          ExportAnswer
//	ListCell         member at either end → source or reader       ListCellAnswer
//	Import           member at the other end → owners              TransferAnswer
//	AdoptGoal        member at the other end → reader              AdoptGoalAnswer
//	Revert           member at the receiving end → owners          RevertAnswer
//
//	Check replicas and indexes
//	ScanHeads        member that verifies → owners, copies         ScanHeadsAnswer
//	LastCompared     owner → its own vnode                         LastComparedAnswer
//	FoldCounter      owner → its own vnode                         ReapAnswer
//	VerifyRecords    owner → its own vnode                         CheckAnswer
//	CheckTree        owner → its own vnode                         CheckAnswer
//	BuildIndexes     any member → its own vnode                    WorkAnswer
//	SweepIndexes     any member → its own vnode                    WorkAnswer
//	CheckHashes      owner → its own vnode                         CheckAnswer
//
//	Remove what is no longer needed
//	DropBucket       member that drops a bucket → owners           DropBucketAnswer
//	ClearType        any member → its own vnode                    WorkAnswer
//	Expired          owner → its own vnode                         ExpiredAnswer
//	Unsettled        any member → its own vnode                    UnsettledAnswer
//	WatchTransactions  any member → its own vnode                 WatchTransactionsAnswer
//	Reap             owner → its own vnode                         ReapAnswer
//	FindStrays       any member → all members that store data      FindStraysAnswer
//	Salvaging        member that salvages → its own vnode          SalvagingAnswer
package replica
