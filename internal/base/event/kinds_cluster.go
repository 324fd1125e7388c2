package event

// Events about members, the cluster state, raft and gossip.
var (
	AddressChanged = info("address_changed",
		"this member starts at a new address, and does not answer at the former one: if this directory is a copy, it takes the place of its original")
	AddressConflict = warning("address_conflict",
		"a new member was refused, because it advertises the address of a running one: start each member with --advertise IP:PORT, and an address of its own").perMinute(2)
	AddressesUnsaved = failure("addresses_unsaved", "the addresses of the other members could not be saved")
	AnswerUnsendable = failure("answer_unsendable", "an answer to a peer can't be sent").perMinute(6)
	BucketTypeLost   = warning("bucket_type_lost",
		"the recovery did not include this bucket type: to get its keys back, create it again with these properties")
	ClusterBegun = info("cluster_begun",
		"this member begins a cluster: the others of --join are empty, and join it")
	ClusterBegunAlone = warning("cluster_begun_alone",
		"this member begins a cluster, as --join has led to none in time: if there is one that could not be reached, stop this member, delete its data directory and start it again")
	Departing            = info("departing", "this member has left the cluster: it exits once it is removed from the raft configuration")
	DepartureUnconfirmed = warning("departure_unconfirmed",
		"this member exits while it is still in the raft configuration: the next leader removes it")
	DirectoryRenewed = info("directory_renewed",
		"the pod's former member has handed over its data and left: its files are deleted, and the pod joins as a new member")
	DirectorySetAside = warning("directory_set_aside",
		"the pod's former member was removed: its files are kept in this directory until ringctl salvage has imported them, and the pod joins as a new member")
	DiskReplaced = info("disk_replaced", "a member with an empty data directory takes the place of the lost member of its name")
	DiskKept     = warning("disk_kept",
		"this member runs with its data, although ringctl replace-disk has declared it lost: all staged changes are dropped")
	BucketTypeReopened = warning("bucket_type_reopened",
		"the deletion of a bucket type was interrupted: the type serves requests again, and is not deleted")
	FileDamaged = failure("file_damaged",
		"a file of the data directory is corrupt, missing or outdated: the member takes its content from its other files, or from the other members")
	GatewayRejoining = info("gateway_rejoining", "this gateway was removed from the cluster, or its directory does not match the cluster state: it joins as a new member")
	GatewayRemoved   = info("gateway_removed", "a gateway is removed automatically, because it has been down for five minutes")
	MemberDuplicated = warning("member_duplicated",
		"another process has tried to run as this member, and was refused: one of the two data directories is a copy of the other").perMinute(6)
	MemberGivenUp = warning("member_given_up",
		"a member is removed automatically, because its pod has lost its volume, or has no place in the StatefulSet")
	ElasticJoined = info("elastic_joined",
		"this member has joined: it has its slots, or they are moving to it")
	ElasticJoinWaits   = info("elastic_join_waits", "this member can't join by itself yet: it waits")
	ElasticLeaveWaits  = info("elastic_leave_waits", "this member can't leave by itself yet: it waits")
	FirstPlanCommitted = info("first_plan_committed",
		"the expected members have joined, and the partitions are assigned")
	GossipAddressesTooLong = failure("gossip_addresses_too_long", "gossip: this member's addresses don't fit")
	GossipError            = warning("gossip_error", "gossip reports a problem").perMinute(6)
	GossipStranger         = warning("gossip_stranger",
		"gossip: a node that is no ringd of a known release").perMinute(6)
	HashSeedIgnored = warning("hash_seed_ignored",
		"--hash-seed is ignored: the cluster was created with another seed, and keeps it")
	JoinPending   = warning("join_pending", "no member of --join has admitted this member yet: still trying")
	LeaderElected = info("leader_elected", "this member is now the leader")
	LeaveUnagreed = warning("leave_unagreed",
		"this member has handed over all its data, but could not leave yet").perMinute(2)
	MemberAdded       = info("member_added", "a member was added to the cluster")
	MemberBack        = info("member_back", "a member can be reached again")
	MemberLost        = warning("member_lost", "a member can't be reached")
	MemberRemoved     = info("member_removed", "a member was removed from the cluster")
	MovesBegun        = info("moves_begun", "rebalancing has started")
	MovesEnded        = info("moves_ended", "rebalancing has ended")
	MovesUnagreed     = warning("moves_unagreed", "finished moves are not yet recorded in the cluster state").perMinute(2)
	OldLogUnclosed    = warning("old_log_unclosed", "the raft log of an earlier recovery generation could not be closed")
	OldLogsKept       = warning("old_logs_kept", "logs of earlier recovery generations could not be removed")
	OtherClusterFound = failure("other_cluster_found",
		"this member is alone in its cluster, and --join leads to another one: if it should be in that, stop it, delete its data directory and start it again")
	PeerRefused           = warning("peer_refused", "no connection to peer")
	PeerTurnedAway        = warning("peer_turned_away", "refused a peer's connection")
	PlacementFlagsIgnored = warning("placement_flags_ignored",
		"--zone and --weight are ignored, because the cluster state has other values: change those with ringctl set-zone and ringctl set-weight")
	RaftError      = failure("raft_error", "raft reports an error").perMinute(6)
	DiskRolledBack = failure("disk_rolled_back",
		"another member has seen this member's disk further on, so it was put back to a snapshot or has lost synced writes: this member gets its data back from the others before it answers reads or votes")
	RaftLogDamaged = failure("raft_log_damaged",
		"the raft log is damaged: this member takes it over from the others, and does not vote until it has it; if the members get no leader, ringctl recover begins another with what this member knows")
	RaftLogUnwritable = failure("raft_log_unwritable",
		"the raft log can't be written: this member follows it again once it can")
	RaftLogWritable  = info("raft_log_writable", "the raft log can be written again")
	RecoveryFollowed = warning("recovery_followed",
		"a recovery began a new generation of the cluster state: changes that the recovery did not include are dropped")
	RingFlagsIgnored = warning("ring_flags_ignored",
		"--partitions and --replicas are ignored: the cluster was created with other values")
	RingRefused   = warning("ring_refused", "a newer ring was rejected").perMinute(6)
	RingUnfetched = warning("ring_unfetched",
		"another member has a newer ring that could not be fetched").perMinute(2)
	SeedIgnored = warning("seed_ignored",
		"an address of --join leads to another cluster, and is ignored: correct --join, or see whether the member there has started without its disk").perMinute(6)
	StateDiffers = failure("state_differs",
		"the cluster states differ, and no majority shows which is right: start all members; if that does not help, stop them all, start only one whose state is right, run ringctl recover --i-accept-data-loss there, and start the others; the only member of a cluster needs its wrong file moved away instead, state.json or raft/log.db").perMinute(2)
	StateDiscarded = failure("state_discarded",
		"this member's cluster state differs from that of the majority: it discards its own, and starts again with theirs")
	StateForked = warning("state_forked",
		"the members know different histories of the cluster state, as after a restore from disk snapshots: the leader begins a new generation").perMinute(2)
	StateRefused = warning("state_refused", "a cluster state was rejected")
	StateUnsaved = failure("state_unsaved",
		"the cluster state can't be saved: this member will follow the log again once its disk has room")
	VoteNotRegained = warning("vote_not_regained", "this member has its log again, and does not vote yet")
	VoteRegained    = info("vote_regained", "this member has its log again, and votes")
)
