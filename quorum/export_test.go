package quorum

// SetPeers gives a view that NewView has not built a failure detector.
func (v *View) SetPeers(p Peers) { v.peers = p }
