// Package wait is how tests wait for a condition. Its functions give up after a time that is generous
// even for a busy machine. For a condition that no channel announces, they ask again and again:
//
//   - [Until] takes a condition, and fails the test if it never holds.
//   - [For] takes an attempt, and fails the test with the last error.
//   - [Holds] only reports the outcome, for a caller that words its own failure.
//   - [Poll] ends with a context, for code that has no test at hand.
//
// [Receive] waits for a channel, such as the one that [Async] returns.
//
// A test that needs other times calls the methods of [Limits]. No wait ends with the test's
// context, so a cleanup may wait too.
package wait
