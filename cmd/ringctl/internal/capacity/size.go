package capacity

import (
	"math"
	"slices"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

const (
	// window is the length, in seconds, of the intervals into which recent history is divided to sum
	// the load of all members.
	window = 15
	// RequestsMin is the rate per second below which the cost of requests is lost in the members' background work.
	RequestsMin = 100
	// idleShare is the share of the peak rate below which the cluster counts as idle.
	idleShare = 0.01
	// busyShare selects the periods used to measure the CPU cost of a request: their request rate must
	// be at least this fraction of the peak. At lower rates requests cost more, because batches are
	// smaller.
	busyShare = 0.8
)

// Load is a request rate and a data size. When passed to SizeFor, a zero field stands for the
// measured peak rate or the current size.
type Load struct {
	RequestsPerSecond float64 `json:"requests_per_second"`
	// DataBytes is the size of one copy of the data, as it is stored.
	DataBytes float64 `json:"data_bytes"`
}

// RequestCost is the CPU time that requests were measured to take.
type RequestCost struct {
	// CoreSeconds is the CPU time per request, summed over all members that store data, after
	// subtracting their idle usage.
	CoreSeconds float64 `json:"core_seconds_per_request"`
	// IdleCores is what one member uses without requests. It is 0 if the cluster was never idle,
	// and then CoreSeconds includes the background work.
	IdleCores float64 `json:"idle_cores_per_member"`
	// RequestsPerSecond and Seconds are the mean request rate and the duration of the measurement.
	RequestsPerSecond float64 `json:"at_requests_per_second"`
	Seconds           float64 `json:"measured_seconds"`
}

// UnknownReason is the reason why SizeFor could not compute a number of members.
type UnknownReason string

// The reasons why a cluster size can't be estimated.
const (
	TooShort       UnknownReason = "too_short"        // less than a minute of common history, not counting rebalancing
	TooFewRequests UnknownReason = "too_few_requests" // the rate never reached RequestsMin
	NoRoom         UnknownReason = "no_room"          // the smallest member has no CPU time or disk to spare
	Incomplete     UnknownReason = "incomplete"       // the load of some members is not known
)

// ClusterSize is the number of members that a load needs, assuming that each is as small as the smallest
// member that stores data. Each count includes one spare member, and is 0 if measurements are
// missing.
type ClusterSize struct {
	Load            Load         `json:"load"`
	Replicas        int          `json:"replicas"`
	Cores           float64      `json:"cores_per_member"`
	DiskBytes       float64      `json:"disk_bytes_per_member"`
	MeasuredSeconds float64      `json:"measured_seconds"`
	Cost            *RequestCost `json:"cost,omitempty"`
	ForProcessor    int          `json:"members_for_processor,omitempty"`
	ForDisk         int          `json:"members_for_disk,omitempty"`
	Members         int          `json:"members,omitempty"`
	// DecidedBy is "processor", "disk" or "replicas".
	DecidedBy string        `json:"decided_by,omitempty"`
	Unknown   UnknownReason `json:"unknown_because,omitempty"`
}

// SizeFor returns how many members a load needs.
func SizeFor(load Load, overview *ringdv1.OverviewResponse, replicas int) ClusterSize {
	members := overview.GetMembers()
	storing := slices.DeleteFunc(slices.Clone(members), func(m *ringdv1.MemberReport) bool { return !stores(m) })
	s := ClusterSize{Load: load, Replicas: replicas}
	if len(storing) == 0 || replicas == 0 || len(overview.GetHealth().GetUnanswered()) > 0 {
		s.Unknown = Incomplete
		return s
	}
	s.Cores = math.Inf(1)
	s.DiskBytes = math.Inf(1)
	for _, m := range storing {
		s.Cores = min(s.Cores, usableCores(m))
		s.DiskBytes = min(s.DiskBytes, diskCapacity(m))
		if load.DataBytes == 0 {
			s.Load.DataBytes += m.GetPresent().GetDataBytes() / float64(replicas)
		}
	}
	s.ForDisk = membersFor(s.Load.DataBytes*float64(replicas), Utilization*s.DiskBytes)

	var peak float64
	totals := totalsOf(members)
	for _, t := range totals {
		peak = max(peak, t.requests)
		s.MeasuredSeconds += t.seconds
	}
	if load.RequestsPerSecond == 0 {
		s.Load.RequestsPerSecond = peak
	}
	switch {
	case s.MeasuredSeconds < measuredMin:
		s.Unknown = TooShort
		return s
	case peak < RequestsMin:
		s.Unknown = TooFewRequests
		return s
	}
	s.Cost = costOf(totals, peak, len(storing))
	s.ForProcessor = membersFor(s.Load.RequestsPerSecond*s.Cost.CoreSeconds, Utilization*s.Cores-s.Cost.IdleCores)
	switch {
	case s.ForDisk == 0 || s.ForProcessor == 0:
		s.Unknown = NoRoom
	case replicas >= max(s.ForDisk, s.ForProcessor):
		s.Members = replicas
		s.DecidedBy = "replicas"
	case s.ForDisk > s.ForProcessor:
		s.Members = s.ForDisk
		s.DecidedBy = "disk"
	default:
		s.Members = s.ForProcessor
		s.DecidedBy = "processor"
	}
	return s
}

// membersFor divides the total demand (needed) by the capacity per member (each), rounds up, and
// adds one spare member. It returns 0 if no number of members is enough.
func membersFor(needed, each float64) int {
	if each <= 0 || needed/each >= math.MaxInt32-1 {
		return 0
	}
	return max(1, int(math.Ceil(needed/each))) + 1
}

// loadTotal is the load of the whole cluster in one period. Gateways (members that store no data)
// count toward the requests, but not toward the CPU usage.
type loadTotal struct{ seconds, requests, cores float64 }

// totalsOf returns the load in the periods that every member's history covers, and in which no replica slots moved.
func totalsOf(members []*ringdv1.MemberReport) (totals []loadTotal) {
	moves, begin := movesOf(members), math.Inf(-1)
	for _, m := range members {
		begin = max(begin, oldest(m))
	}
	for to := 0.0; to > begin; {
		t := loadTotal{seconds: window}
		if to <= -fineSpan {
			t.seconds = coarse
		}
		during := timeRange{to - t.seconds, to}
		usable := !during.touches(moves)
		for _, m := range members {
			requests, cores, known := average(m, during)
			usable = usable && known
			t.requests += requests
			if stores(m) {
				t.cores += cores
			}
		}
		if usable {
			t.seconds = min(t.seconds, to-begin)
			totals = append(totals, t)
		}
		to = during.from
	}
	return totals
}

func costOf(totals []loadTotal, peak float64, storing int) *RequestCost {
	var idle []float64
	var busy loadTotal
	for _, t := range totals {
		switch {
		case t.requests < idleShare*peak:
			idle = append(idle, t.cores)
		case t.requests >= busyShare*peak:
			busy = loadTotal{
				busy.seconds + t.seconds, busy.requests + t.requests*t.seconds, busy.cores + t.cores*t.seconds,
			}
		}
	}
	var idleCores float64
	if len(idle) > 0 {
		slices.Sort(idle)
		idleCores = idle[(len(idle)-1)/2] // the median ignores spikes from startup and from compactions
	}
	if idleCores*busy.seconds >= busy.cores { // other work has inflated the idle figure, so discard it
		idleCores = 0
	}
	return &RequestCost{
		CoreSeconds: (busy.cores - idleCores*busy.seconds) / busy.requests, IdleCores: idleCores / float64(storing),
		RequestsPerSecond: busy.requests / busy.seconds, Seconds: busy.seconds,
	}
}
