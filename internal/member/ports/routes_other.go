//go:build !linux

package ports

import "github.com/hashicorp/go-sockaddr"

// defaultRoutes returns the default route that the system's command-line tools report. It is no error if there is none.
func defaultRoutes() ([]route, error) {
	if found, _ := sockaddr.GetDefaultInterfaces(); len(found) > 0 {
		return []route{{device: found[0].Index}}, nil
	}
	return nil, nil
}
