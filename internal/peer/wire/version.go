package wire

// VersionMin and VersionMax are the oldest and the newest version of the protocol that this release speaks.
//
//   - Version 11 is that of release 0.8. Release 0.7 speaks it too, and package cluster refuses that release.
//   - Version 12 is that of release 0.9. Frames and hellos say how far a member's disk is synced, and
//     there are joint writes.
const (
	VersionMin = 11
	VersionMax = 12
)

// PositionsSince is the first version in which members tell each other how far their disks are synced.
const PositionsSince = 12
