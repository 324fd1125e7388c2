// Package sites has exhaustive models of replication between sites. They exist only as tests, and
// share no code with the product.
//
// The first has up to four vnodes, two keys and three writes, and follows internal/feature/site/pass: log
// passes with two pages in flight, comparing passes by digests, goals that are adopted later, and
// echoes. Connections break, pages arrive late or at fellow owners, tombstones are forgotten as
// early as the rule allows, and a vnode loses its data. The model checks three things:
//
//   - No vnode takes a value for replaced unless a write has replaced it.
//   - No vnode accepts a value that it once knew to be replaced.
//   - From every state, passes can make the sites equal, and free them of tombstones.
//
// It lacks quorums, moves, logs that are cut short, and exactly-once increments, which
// internal/testing/sim has. An anti-entropy session is one step. It also lacks what only makes
// sites equal sooner: the second pass after a first copy, and keys that are logged again.
//
// The second model (mirror_test.go) has one strict key, two copiers of any speed, and a promotion.
//
// The model of terms (terms_test.go) has three sites that demote, grant, call off and force, as
// package internal/feature/site/home does.
//
// The models of history_test.go have a site that is restored from a copy of its disks, or loses
// data: one with a plain type, and one in a chain of a home and two mirrors. No other site may lose
// a write by that.
//
// Each model has to fail without any one of its rules; -v prints how. The flag -large adds scenarios that take minutes.
package sites
