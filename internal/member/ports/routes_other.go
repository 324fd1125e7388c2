//go:build !linux

package ports

import "github.com/hashicorp/go-sockaddr"

// defaultRoutes returns the default route, as far as the system's programs tell it. A host without one is no error.
func defaultRoutes() ([]route, error) {
	if found, _ := sockaddr.GetDefaultInterfaces(); len(found) > 0 {
		return []route{{device: found[0].Index}}, nil
	}
	return nil, nil
}
