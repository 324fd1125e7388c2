package gossipwire

import "github.com/hashicorp/memberlist"

// Listen returns a transport for TCP and UDP at the address and port that m names. If the port is
// 0, Listen chooses a free one and stores it in m. m.Logger must be set.
func Listen(m *memberlist.Config) (memberlist.Transport, error) {
	attempts := 1
	if m.BindPort == 0 {
		attempts = 10 // a port that is free for TCP may be in use for UDP
	}
	config := memberlist.NetTransportConfig{BindAddrs: []string{m.BindAddr}, BindPort: m.BindPort, Logger: m.Logger}
	t, err := memberlist.NewNetTransport(&config)
	for ; err != nil && attempts > 1; attempts-- {
		t, err = memberlist.NewNetTransport(&config)
	}
	if err != nil {
		return nil, err
	}
	if m.BindPort == 0 {
		m.BindPort = t.GetAutoBindPort()
		m.AdvertisePort = m.BindPort
	}
	return t, nil
}
