// Package everything has only tests. They look for faults where two features meet.
//
// TestEverything starts a secured cluster of real processes for each operation, such as a restore
// or an upgrade. It uses all features at once, carries out the operation, and then demands that
// each feature still has its data and still behaves: timers fire, groups go on, tokens grow. "make
// everything" prints the table of the results.
//
// A new feature is one row of features, in features_test.go. A new operation is one row of operations, in
// operations_test.go.
//
// Some subtests are in no table. "upgrade under load" upgrades a cluster of the last release member
// by member and takes it back, while a client reads and writes all the time. No request may fail.
// The subtests "sites of" upgrade two linked sites one by one, and demand that writes go on
// travelling both ways. In "rebuilds during an upgrade", a member of each release gets all its data
// from members of the other.
//
// The operations in stored_data_test.go open the directories and the backups of an earlier release.
// TestEverything runs them for the last release, and TestOlderReleases, which needs the build tag
// nightly, for all others. An earlier release is built from the git history, and its subtests are
// skipped in a clone without that history.
//
// TestCompare needs that tag too. It gives two releases the same work of ordinary applications, and
// compares what they count (see ../../jepsen/DESIGN.md). A new application is one row of applications, in
// compare_applications_test.go.
//
// TestAge, with the same tag, needs nginx. It gives a cluster the history of years, and demands that
// all features work, and that requests and readers cost what they did when it was young.
package everything
