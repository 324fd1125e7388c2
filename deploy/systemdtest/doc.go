// Package systemdtest installs the Debian package in a box, and judges how it behaves under a real systemd.
// "make deploy-test RUN=systemd" runs its tests, which need the build tag box.
package systemdtest
