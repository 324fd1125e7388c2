// Package txn is an exhaustive model of transactions over strict keys. It runs the product's code:
// package register takes the steps at each key, and packages replica/txn and internal/feature/txn/strict
// are the coordinators, readers, writers and sweeps. It takes as given that a strict key is
// linearizable, which internal/testing/model/strict shows.
//
// A request blocks in its calls, so its state can't be copied. But its next calls follow from the
// answers so far. So the model keeps these answers, and runs the request again for each new one
// (replay_test.go).
//
// Calls take effect in any order. Within a budget of faults, a call fails, has an unknown outcome
// and arrives late or never, or arrives twice. A key may forget its recent writes, and a deleted
// key may be forgotten altogether. All leases count as over, so any waiter may abort any
// transaction. A request may stop forever at any point.
//
// A transaction is defined to take effect at its commit, and the model keeps the values that follow
// from that (judge_test.go). It checks that:
//
//   - the conditions hold at the commit, versions grow, and no request commits twice;
//   - each read returns what all its keys had at one moment of the request;
//   - a success comes after all keys have their values, and "not applied" stays true forever;
//   - from every state, the sweep removes all ledgers, and leaves the committed values.
//
// Each bug in bugs_test.go takes one rule out, and has to be found. The flag -model.large allows
// one more fault in each scenario.
package txn
