package event

// Events about the backups that the cluster makes itself. The member that makes a backup reports them.
var (
	BackupMade     = info("backup_made", "a backup is stored, and was read back")
	BackupAdjusted = info("backup_adjusted",
		"a backup resumes an unfinished one, repeats pieces, reads or stores partitions whole, is read through one member, or is a full one before that is due")
	BackupFailed      = warning("backup_failed", "a backup has failed")
	BackupsRemoved    = info("backups_removed", "backups that backup_keep no longer needs were removed")
	BackupsNotRemoved = warning("backups_not_removed", "the new backup is good, but old ones could not be removed")
	BackupHintsLeft   = info("backup_hints_left", "a backup may lack writes that only hints or unreachable members have")

	BackupLocationUnusable = warning("backup_location_unusable",
		"this member can't use its backup location: compare its backup settings with those of the other members")
)
