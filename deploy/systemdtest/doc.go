// Package systemdtest installs the Debian package in a box, and judges how it behaves under a real systemd.
// "make systemd-test" runs its tests, which need the build tag box.
package systemdtest
