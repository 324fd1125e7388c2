package admission

import "time"

// Limit names what has refused a request, in metrics and in "ringctl top".
type Limit string

// The limits.
const (
	Quota       Limit = "quota"
	RequestRate Limit = "request_rate"
	WorkRate    Limit = "work_rate"
	DiskFull    Limit = "disk_full"
	Overload    Limit = "overload"
)

// Limits lists all values of Limit.
var Limits = []Limit{Quota, RequestRate, WorkRate, DiskFull, Overload}

// Refusal says who has hit which limit. User is empty without accounts.
type Refusal struct {
	Limit            Limit
	BucketType, User string
}

// RefusalCount says how often a Refusal has occurred, and when it last did.
type RefusalCount struct {
	Total uint64
	Last  time.Time
}
