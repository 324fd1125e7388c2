package event

// Events about the disk, the store, vnodes and transfers.
var (
	CollectionsUnmeasured = warning("collections_unmeasured",
		"the sizes of the collections could not be measured: the last ones still count").perMinute(1)
	CompactionFailed      = failure("compaction_failed", "a flush or compaction failed: it is tried again").perMinute(6)
	CompactionWithoutRoom = failure("compaction_without_room",
		"the disk is full: flushes and compactions resume once there is space").perMinute(2)
	DamageUnnoted = failure("damage_unnoted", "the corruption could not be recorded")
	DataWentBack  = failure("data_went_back",
		"this member received writes of its own that it does not remember: its data went back in time").perMinute(6)
	DiskFullAtStart  = failure("disk_full_at_start", "the disk is full: this member starts once there is room")
	DiskHangs        = failure("disk_hangs", "the disk hangs").perMinute(2)
	DiskReadFailed   = failure("disk_read_failed", "the disk could not be read").perMinute(6)
	DiskRoomChanged  = warning("disk_room_changed", "free disk space has crossed a limit")
	DiskSpaceLow     = warning("disk_space_low", "low disk space")
	DiskSpaceUnknown = failure("disk_space_unknown",
		"the free space of the data directory is not known").perMinute(1)
	ExpiryFailed    = warning("expiry_failed", "a key that has expired could not be deleted yet").perMinute(2)
	GiveBackDamaged = warning("give_back_damaged",
		"objects of a slot that was taken from this member are damaged, and can't be given back")
	GiveBackFailed = warning("give_back_failed",
		"the data of a slot that this member has lost could not be sent to its owners yet").perMinute(6)
	GivenBack = info("given_back",
		"the data of a slot that this member has lost was sent to an owner").perMinute(20)
	IngestFailed = warning("ingest_failed",
		"tables could not be ingested: their keys are written to the write-ahead log instead").perMinute(2)
	IngestLeftovers = warning("ingest_leftovers", "unfinished tables could not be removed")
	LossAccepted    = warning("loss_accepted",
		"a partition that had lost data answers reads without some of it: an operator has accepted the loss")
	LossCheckAbandoned = warning("loss_check_abandoned",
		"the Merkle trees of a partition that had lost data could not be checked: run ringctl repair verify").perMinute(6)
	ManySiblings = warning("many_siblings",
		"a key has many siblings: its writers have to read it first, and pass the context").perMinute(2)
	PartitionComplete = info("partition_complete",
		"a partition that had lost data has all of it again").perMinute(6)
	PartitionSpaceFreed = info("partition_space_freed",
		"the disk space of a dropped partition was freed").perMinute(6)
	PartitionSpaceKept = warning("partition_space_kept",
		"the disk space of a dropped partition could not be freed yet").perMinute(2)
	ReclaimFailed = warning("reclaim_failed",
		"the disk space of deleted data could not be freed completely yet")
	PurgeFailed      = warning("purge_failed", "a purge can't go on yet").perMinute(2)
	RecordCorrupt    = failure("record_corrupt", "a record is corrupt").perMinute(20)
	RecordRestored   = info("record_restored", "a corrupt record was restored from the other owners").perMinute(20)
	RecordUnrestored = failure("record_unrestored", "a corrupt record could not be restored").perMinute(20)
	RedisContended   = info("redis_contended",
		"Redis transactions across tags keep waiting for the same keys: give these keys one {tag}, or use a database from 16 on")
	SalvageBegun     = warning("salvage_begun", "salvaging the data of a former member")
	SalvageDiskFault = warning("salvage_disk_fault",
		"the directory that is being salvaged has a fault, such as a corrupt file").perMinute(6)
	SalvageInDoubt = warning("salvage_in_doubt",
		"a lost key was in an unfinished transaction, of which only a part may have taken effect: check the transaction's keys. A Redis key is named by its hash tag, if it has one")
	SalvageKeyDiffers = warning("salvage_key_differs",
		"a strict key keeps its value, although the salvaged directory may have a newer one: check it before you write the missing keys with --partial-transactions").perMinute(1000)
	StoreCorrupt    = failure("store_corrupt", "corruption on disk")
	StoreError      = failure("store_error", "the store reports an error").perMinute(6)
	StoreFailed     = failure("store_failed", "the store has failed: exiting").final()
	StoreIncomplete = failure("store_incomplete",
		"part of the store's data is gone, and is got back from the other owners before reads are answered")
	StoreRepairing  = warning("store_repairing", "a corrupt file of the store is being rebuilt from its readable blocks")
	TransferFailed  = warning("transfer_failed", "a transfer failed and will be tried again").perMinute(2)
	UsageUnmeasured = warning("usage_unmeasured",
		"the stored bytes of a bucket type or a quota could not be measured: the last figures still count").perMinute(1)
	VnodeFailed = failure("vnode_failed",
		"a vnode refuses requests for a while: its disk returned an error").perMinute(6)
	VnodeRetried       = info("vnode_retried", "a vnode's disk is tried again").perMinute(6)
	WriteFromTheFuture = warning("write_from_the_future", "a write has a timestamp in the future: a clock is wrong").perMinute(2)
	WritesResume       = info("writes_resume", "writes have resumed").perMinute(6)
	WritesStall        = warning("writes_stall", "writes stall").perMinute(6)
)
