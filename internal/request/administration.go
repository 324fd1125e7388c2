package request

import "time"

// FeedRetentionDefault is the retention of a feed that is switched on without one. A reader that fails in the evening can
// go on in the morning.
const FeedRetentionDefault = 24 * time.Hour
