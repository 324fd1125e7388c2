package admission

import "time"

// One unit of work is what a small request for one key costs. With these sizes, a full page of a
// scan counts about as much as a value of 1 MiB.
const (
	bytesPerUnit   = 16 << 10
	recordsPerUnit = 16
)

// Work returns the cost of one request, or of one page of a scan, that goes through the given number
// of records and bytes. Admission, rate limits, metrics and "ringctl top" all use this measure.
func Work(records, bytes int) int { return 1 + records/recordsPerUnit + bytes/bytesPerUnit }

// Tenant is a hash of the user who has sent a request or, without accounts, of its bucket. It is below
// Tenants, so state for each tenant fits into an array, however many buckets there are (McKenney,
// "Stochastic Fairness Queueing", INFOCOM 1990).
type Tenant uint16

// Tenants is the number of distinct values of Tenant.
const Tenants = 4096

// SharedFor is how long a member remembers that several tenants use it. A Go client sends only a few
// requests to other members than its preferred one, but depends on them as replicas.
const SharedFor = 10 * time.Second

// Ticket describes a request that asks for admission.
type Ticket struct {
	Class  Class
	Tenant Tenant
	// IsInternal marks a request of the member itself or of the program that embeds it, or a forwarded
	// write. It makes no other tenant wait.
	IsInternal bool
	// Work is the part of the request's cost that is known before it runs.
	Work int
	// Timeout is 0 unless the request names one.
	Timeout time.Duration
	// User is empty without accounts, and Bucket is empty in a request for a whole type.
	User, BucketType, Bucket string
	// OtherTypes has the further bucket types that the request accesses.
	OtherTypes []string
	// Lease names the lock or the reader of a group whose lease the request renews or ends, within its
	// bucket. It is empty for other requests.
	Lease string
	// PaysLater marks a read that passes the rates for now. Its answer decides what it is charged.
	PaysLater bool
	// IsRateExempt marks a request of the member itself that Pacer.AwaitTurn has already paid for.
	IsRateExempt bool
	// IsBackground marks a request of the handler of an entity's timer or message.
	IsBackground bool
	// IsAttempt marks a request that its front end repeats after a refusal. The front end counts only
	// the refusal that it passes on to its client.
	IsAttempt bool
}
