// Package redis has three exhaustive models of how Redis' commands are stored. They run the code of
// internal/feature/redis/keyset, on keysets in their stored form, and take strict keys as given.
//
// The model of stored results has two senders, whose batches reach several runners. Runners guess
// wrongly, freeze and lose their answers, while time passes and the keyset expires. A batch must
// take effect at most once, and its sender must be told the truth. A joint write
// follows the same rules: it is one more attempt that stores the batch's result, on the condition that
// the batch's keyset is unchanged. Package model/joint shows that its other keysets change with that one.
//
// The model of commits builds on that: a step takes effect at most once, but perhaps after its
// sender has given up. Two transactions lock the same keysets in opposite orders, and may die at any
// point. Anybody may settle them at any time. Whatever a command can read must be what the
// committed transactions have made, and it must always be possible to remove all their traces.
//
// The model of pages has lists that are too large for their keyset. Runners and a transaction store
// pages and may die before their roots, while collectors delete pages, a reader or a backup holds
// an old root, and the keyset expires. Reads must return what plain lists would, and it must always
// be possible to remove every page and every keyset that no key needs.
//
// The models have their own runners, coordinators and collectors, which follow those of
// internal/feature/redis/store. Each planted bug takes one rule out, and has to be found.
package redis
