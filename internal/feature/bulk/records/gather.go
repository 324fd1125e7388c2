package records

// A member writes new keys much faster if each request carries many keys of the same partition.
// Imports and restores therefore buffer records, and send them grouped by partition.

// GatherMax is the maximum number of records to buffer for grouping by partition: 64 for each of
// the default 256 partitions. Progress is saved only after all buffered records are stored.
const GatherMax = 16 << 10

// GatherMin is the smallest number of records for which grouping by partition pays off.
const GatherMin = 1 << 10

// Gather returns how many records to buffer for grouping by partition, given the number read so
// far. The result is at most a quarter of that number, so that an interruption never loses most of
// the progress.
func Gather(read int) int { return min(read/4, GatherMax) }
