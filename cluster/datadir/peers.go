package datadir

import "github.com/ringd/ringd/ring"

// Peer holds the addresses at which gossip last saw another member.
type Peer struct {
	ID     ring.MemberID `json:"id"`
	GRPC   string        `json:"grpc"`
	Gossip string        `json:"gossip"`
	// Starts is how many times the member had been started when it was seen at these addresses. If
	// two sources disagree on an address, the higher count wins.
	Starts uint64 `json:"starts"`
	// Sentinel is the address at which the member serves the Redis Sentinel protocol, if any.
	Sentinel string `json:"sentinel,omitempty"`
}

// peersOnDisk is the content of PeersFile.
type peersOnDisk struct {
	Format int                    `json:"format"`
	Peers  map[ring.MemberID]Peer `json:"peers"`
}

// Peers returns where the other members were last seen.
func (d *Dir) Peers() (map[ring.MemberID]Peer, error) {
	var p peersOnDisk
	found, err := d.read(PeersFile, &p)
	if err != nil || !found {
		return nil, err
	}
	return p.Peers, d.checkFormat(PeersFile, p.Format)
}

// SetPeers durably saves where the other members were last seen.
func (d *Dir) SetPeers(peers map[ring.MemberID]Peer) error {
	return d.write(PeersFile, peersOnDisk{Format: dirFormat, Peers: peers})
}
