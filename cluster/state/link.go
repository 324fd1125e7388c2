package state

import (
	"maps"
	"regexp"
	"slices"
	"time"

	"github.com/ringd/ringd/replica"
)

// Link connects the cluster with another site. Each of the two sites stores a Link, and exactly one
// of them opens the connections.
type Link struct {
	// Site is this cluster's name for the remote site. ClusterID and Partitions describe the remote
	// site.
	Site       string `json:"site"`
	ClusterID  string `json:"cluster_id"`
	Partitions int    `json:"partitions"`
	// OwnName is the remote site's name for this site. At the site that accepts the connections,
	// OwnName and Addresses are empty, and Login has only the user.
	OwnName   string    `json:"own_name,omitempty"`
	Addresses []string  `json:"addresses,omitempty"`
	Login     LinkLogin `json:"login,omitzero"`
	// CopyRate limits the bandwidth of full comparisons with the remote site, in bytes a second for
	// each bucket type and direction. 0 means no limit.
	CopyRate uint64 `json:"copy_rate,omitempty"`
	// Types holds the linked bucket types, at least one. Each exists, is shared, and has a feed.
	Types map[string]LinkedType `json:"types"`
}

// LinkLogin holds the TLS settings and credentials for connecting to a remote site. CA, Certificate
// and Key are in PEM.
type LinkLogin struct {
	TLS         bool   `json:"tls,omitempty"`
	CA          string `json:"ca,omitempty"`
	ServerName  string `json:"server_name,omitempty"`
	User        string `json:"user,omitempty"`
	Password    string `json:"password,omitempty"`
	Certificate string `json:"certificate,omitempty"`
	Key         string `json:"key,omitempty"`
}

// String returns only the user, so that a printed Link shows no secret.
func (l LinkLogin) String() string { return l.User }

// LinkedType describes how one bucket type is replicated over a link.
type LinkedType struct {
	Direction Direction `json:"direction"`
	// Since is when the type was linked.
	Since time.Time `json:"since"`
	// CompareAsked increases whenever an operator at this site requests a full comparison with the
	// remote site. It is 0 until then.
	CompareAsked uint64 `json:"compare_asked,omitempty"`
	// Progress is recorded periodically, so it may lag behind the link's real progress.
	Progress LinkProgress `json:"progress,omitzero"`
}

// Direction says whether this site sends writes over a link, receives them, or both.
type Direction struct {
	Sends    bool `json:"sends,omitempty"`
	Receives bool `json:"receives,omitempty"`
}

// Reversed returns the direction as the other site sees it.
func (d Direction) Reversed() Direction { return Direction{Sends: d.Receives, Receives: d.Sends} }

// LinkProgress is the replication progress of one linked bucket type, in each direction.
type LinkProgress struct {
	Outgoing FlowProgress `json:"outgoing,omitzero"`
	Incoming FlowProgress `json:"incoming,omitzero"`
}

// FlowProgress is the progress of replication from one site to another. A zero time means never.
type FlowProgress struct {
	// CaughtUp is a time such that all earlier writes have arrived. The field Compared is a time after
	// which every key has been compared between the sites.
	CaughtUp time.Time `json:"caught_up,omitzero"`
	Compared time.Time `json:"compared,omitzero"`
	// RelayLag applies to a chain of sites A -> B -> C. For the flow from B to C, it is how far B
	// lagged behind A at the time CaughtUp. If B has several such sources, the largest lag counts.
	RelayLag time.Duration `json:"relay_lag,omitempty"`
}

// Members save and send the cluster state as a whole, so links are bounded.
const (
	linksMax          = 256
	linkAddressesMax  = 64
	linkLoginBytesMax = 32 << 10
	// LinkedTypesMax bounds the bucket types of one link.
	LinkedTypesMax = 64
	// copyRateMin is the lowest Link.CopyRate. A lower value was probably meant in a larger unit than
	// bytes.
	copyRateMin = 1 << 10
)

var (
	siteName    = regexp.MustCompile(`^[\w.-]{1,64}$`)
	hostAndPort = regexp.MustCompile(`^([\w.-]{1,253}|\[[\w:.]{2,45}\]):\d{1,5}$`)
)

// Dials reports whether this cluster dials the other site.
func (l Link) Dials() bool { return len(l.Addresses) > 0 }

// TypeNames returns the names of the link's bucket types, in order.
func (l Link) TypeNames() []string { return slices.Sorted(maps.Keys(l.Types)) }

// Validate checks the fields that an operator chooses.
func (l Link) Validate() error {
	const nameRule = "a site's name has 1 to 64 letters, digits, '-', '_' and '.', not %.80q"
	switch in := l.Login; {
	case !siteName.MatchString(l.Site):
		return replica.Invalid("site", nameRule, l.Site)
	case l.Dials() && !siteName.MatchString(l.OwnName):
		return replica.Invalid("own_name", nameRule, l.OwnName)
	case len(l.Types) == 0 || len(l.Types) > LinkedTypesMax:
		return replica.Invalid("bucket_types", "a link has 1 to %d bucket types, not %d", LinkedTypesMax, len(l.Types))
	case len(l.Addresses) > linkAddressesMax:
		return replica.Invalid("addresses", "lists %d addresses, and the limit is %d",
			len(l.Addresses), linkAddressesMax)
	case l.CopyRate != 0 && l.CopyRate < copyRateMin:
		return replica.Invalid("copy_rate", "is %d bytes a second: use at least %d, or 0 for no limit",
			l.CopyRate, copyRateMin)
	case len(in.CA)+len(in.ServerName)+len(in.User)+len(in.Password)+len(in.Certificate)+
		len(in.Key) > linkLoginBytesMax:
		return replica.Invalid("login", "has more than %d bytes: give only the CA of the other site", linkLoginBytesMax)
	}
	for _, address := range l.Addresses {
		if !hostAndPort.MatchString(address) {
			return replica.Invalid("addresses", "%.80q is not of the form host:port", address)
		}
	}
	return nil
}
