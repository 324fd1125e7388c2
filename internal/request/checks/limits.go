package checks

// AnswerBytesMax bounds the size of one answer. Older Go clients accept no message above 32 MiB:
// they would end the stream, and with it all other requests on that stream. 1 KiB is left for the
// front end's envelope.
const AnswerBytesMax = 32<<20 - 1<<10

// A page of a response holds at most PageEntriesMax entries. It ends earlier once its size reaches
// PageBytes.
const (
	PageEntriesMax = 1000
	PageBytes      = 1 << 20
)

// PageNames is how many key or bucket names a listing requests from an owner at a time.
const PageNames = 500

// A request_id whose length is in this range is an idempotency key. An ordinary id has 16 bytes.
const (
	IdempotencyKeyBytesMin = 32
	IdempotencyKeyBytesMax = 255
)
