// Package client stores and reads keys in a ringd cluster.
//
// [Dial] needs the address of one member. The client learns the other members from the ring, and sends each
// request directly to an owner of the key. All goroutines of a program may share a [Client].
//
// All addresses given to Dial must belong to one cluster. While they lead to members of two
// clusters, every request fails with an [ErrInvalid] that names both. If a member of another
// cluster answers at the address of a former member, the client only leaves out that address.
//
// # TLS and logging in
//
// [DialConfig] connects to a secured cluster. The client logs in with a certificate
// (Config.TLSDir), or with Config.User and a password. It never sends a password without TLS.
//
// At an address given to Dial, the member's certificate has to name the host. At an address that
// the client has learned from the ring, it has to name the member that the ring lists there.
//
// The client notices changed certificate and password files within a second. It then moves to new
// connections, and lets the requests on the old ones finish.
//
// Every authentication or authorization failure is an [ErrDenied]. If it is also [ErrTLS] or
// [ErrUnauthenticated], the client has tried a few members first, because one bad certificate must
// not stop requests that other members can serve.
//
// # Which member gets a request
//
// Each client has its own random order of the members. A plain read, put or delete goes to the
// first member in that order that owns the key. So the requests of one client share frames and disk
// syncs, while the load of many clients is spread over all members. While the preferred member is
// slow, overloaded or silent, the client spreads its requests: each goes to the first owner of its
// key. Config.FirstOwner makes it do so always.
//
// The following requests always go to the first owner: conditional and exactly-once writes, puts
// above 16 KiB, batches, calls, and requests about strict keys and data types. So do requests to a
// bucket type that has a request rate limit, or for which r + w <= n.
//
// A member that has sent nothing for three times the median latency, and at least 2 ms, counts as
// stalled until it answers. Meanwhile, the requests that may go to any owner go to another one, and
// reads in flight are sent there too, within Config.HedgeShare. Gets of strict keys do the same, as
// an exception to the rule above. Writes in flight wait, and so do all writes with last-write-wins.
//
// Two writes of one key may be coordinated by different members. With last-write-wins,
// these members' clocks decide which write wins, unless the second member has already received the
// first write. A read with [R] of 1 may miss an acknowledged write even while all members are up.
//
// # Outcomes
//
// An error is an [*Error]; errors.Is tells its kind. Don't confuse two of them: after
// [ErrUnavailable] a write was certainly not applied, after [ErrUnknown] it may have been, or may
// yet be. The outcome is unknown if a deadline passes or a connection breaks. It is also unknown if
// a conditional write is refused after an earlier attempt of it got no answer, because that attempt
// may have been applied and so caused the condition to fail.
//
// # Attempts
//
// Within the deadline of the caller's context (Config.Timeout without one), a request is tried at
// one member after the other. Between two attempts, the client pauses with full jitter, and never
// less than an overloaded member has asked for. A request that one member refuses goes to the next
// owner immediately. While members refuse a large share of all requests, a refused request is
// retried only if the cluster still answers others. So callers that wait for their answers are
// slowed down. If more than 2,048 refused requests pile up, further ones fail immediately for ten
// seconds. The error is [ErrOverloaded]: come back after Error.RetryAfter.
//
// All attempts of a write carry the same request id; [Deliver] says how many times a retried write
// may take effect. The client does not retry if the answer would be the same: after [ErrInvalid],
// [ErrNotFound], [ErrPrecondition], [ErrAborted] and [ErrDenied], and after errors that last until
// somebody acts (Error.Lasting).
//
// A member that has answered nothing for Config.AttemptAfter is suspect. The client sends the
// request to the next member as well. Other requests avoid the suspect member until it answers
// again; now and then one request probes it. If a member is only slow, a bounded share of requests
// is sent twice.
//
// A write that may have been applied is sent again only if the duplicate can't undo a later write:
//
//   - A write with [ExactlyOnce] is sent again as often as it takes.
//   - A put, a delete, and a single change of a set or a register is sent once more. The outcome is
//     unknown if others have written the key in the meantime, or if the client's clock is far off.
//   - Any other write, such as an increment, ends with ErrUnknown. To make that rare, it goes only
//     to a member that has just answered, which takes one more round trip if the client is idle.
//
// # Strict keys
//
// The keys of a strict bucket type ([BucketType.CreateStrict]) are linearizable: reads, puts,
// deletes, [Bucket.Patch] and all conditions behave as if there were a single copy. There are no
// siblings, and every value has a Version. Each request needs a majority of the key's owners.
// Package [github.com/ringd/ringd/client/coord] builds locks, elections, unique names and counters
// on such keys.
//
// The client sends a request to the key's first owner. It turns to the next owner if the first one
// fails or is silent. It waits four times Config.AttemptAfter for an owner that is only slow. If an
// attempt of a write may have been applied, the next step depends on the write:
//
//   - A write with the context of a value is sent again. Success means that it was
//     applied once, and [ErrPrecondition] means that it never will be. The error is [ErrUnknown]
//     only if time runs out, or if an answer is lost and the key was written more than 16 times
//     since it was read.
//   - A write with [ExactlyOnce] is sent again. ErrPrecondition means that it never will be applied.
//   - Any other write ends with ErrUnknown, because a second attempt might overwrite a later value.
//
// A program need not tell the client which types are strict. The client asks the cluster about a
// bucket type before its first write with a condition or a context, and before its first retry of a
// write to that type.
//
// [Client.RunTransaction] reads and changes several strict keys together, and [Client.Transact] does so in one request.
//
// # Data types
//
// In buckets of a type whose objects are counters, sets, maps, registers, flags or HyperLogLogs,
// [Bucket.Counter], [Bucket.Set] and similar methods change and read them. Changes that were made without
// knowledge of each other merge; there are no siblings.
//
// # Expiry
//
// A value may expire: after the bucket type's default, or as [WithTTL] or [WithExpiry] say. Then
// reads don't show it, and a key without another value is [ErrNotFound]. Members use the time
// that most of their clocks agree on. [Bucket.Expire] and [Bucket.ExpireAt] change or remove the
// expiry of a strict key.
//
// # Siblings
//
// If several clients write a key at the same time, all values are kept, as siblings. A write that
// should replace what was read carries the context of the read: see [Replaces]. [Overwrite] replaces
// what is there, whatever it is. Equal siblings are read as one. A write that must fail when the key
// was changed in the meantime needs a strict key, and [IfMatch].
package client
