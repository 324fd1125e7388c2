package vnode

import "github.com/ringd/ringd/ring"

// admissionKindsMax bounds the kinds of scans whose admissions an executor remembers.
const admissionKindsMax = 32

// scanAdmissions remembers which vnodes have admitted a scan. Asking hundreds of them again would
// cost as much as reading the page. An admission holds until its vnode does any other work, or a
// cluster state is installed. So no code that changes a vnode needs to know of it.
type scanAdmissions struct {
	// uses counts how often each vnode was used, and so may have changed. It is empty until a scan comes.
	uses   []uint64
	byKind map[scanKind][]scanAdmission
}

// scanKind is what an admission depends on, besides the vnode and the cluster state.
type scanKind struct {
	bucketType, index string
	isOnePartition    bool
}

// scanAdmission is the state in which a vnode has admitted a scan.
type scanAdmission struct {
	vnodeState
	uses uint64 // scanAdmissions.uses at that time, or 0 if there is no admission
}

// forget ends the admissions of a vnode.
func (a *scanAdmissions) forget(id ring.PartitionID) {
	if int(id) < len(a.uses) {
		a.uses[id]++
	}
}

func (a *scanAdmissions) holds(id ring.PartitionID, admission scanAdmission) bool {
	return admission.uses != 0 && admission.uses == a.uses[id]
}

// of returns the admissions for a kind of scan, by partition. The caller updates them.
func (a *scanAdmissions) of(kind scanKind, partitions int) []scanAdmission {
	if a.byKind[kind] == nil {
		if a.byKind == nil || len(a.byKind) == admissionKindsMax {
			a.uses = make([]uint64, partitions)
			a.byKind = make(map[scanKind][]scanAdmission)
		}
		a.byKind[kind] = make([]scanAdmission, partitions)
	}
	return a.byKind[kind]
}
