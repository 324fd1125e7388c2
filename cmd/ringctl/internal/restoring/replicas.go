package restoring

// savedReplicas returns how many replicas the cluster of the backup kept. Its type default had all of them. If the backup
// has skipped that type, the result may be too low, and a type then gets more replicas than it needs.
func (r *run) savedReplicas() (n uint32) {
	for _, t := range r.backup.BucketTypes {
		n = max(n, t.N)
	}
	return n
}
