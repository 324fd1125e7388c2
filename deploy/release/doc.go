// Command release builds the files of a release from one commit: archives, Debian and RPM packages,
// lists of their contents, checksums, and the contents of the container image. "make dist" runs it.
//
// The same commit and the same releases of Go and MkDocs give the same bytes. For that, the programs
// are built in a fresh clone, and every file gets the time of the commit.
//
// The unit, the configuration and the packages' scripts come from deploy/linux of that commit too,
// because a unit fits only its own ringd. A commit that has none gets those of the working tree, to
// try an upgrade without systemd.
package main
