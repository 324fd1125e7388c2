package member

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/ringd/ringd/cluster"
	"github.com/ringd/ringd/cluster/datadir"
	"github.com/ringd/ringd/internal/access/audit"
	"github.com/ringd/ringd/internal/access/password"
	"github.com/ringd/ringd/internal/feature/entity"
	"github.com/ringd/ringd/internal/member/ports"
	"github.com/ringd/ringd/internal/member/services"
)

// Check returns the error that Start would return, as far as it can be known without changing a
// file, opening a port or asking another member. It logs the settings that Start would ignore.
func Check(ctx context.Context, config Config, own ...*entity.Definition) error {
	if err := cmp.Or(config.Validate(), services.Validate(own)); err != nil {
		return err
	}
	m := &Member{sharedState: sharedState{config: config, ctx: ctx}, ownServices: own, passwords: password.NewChecker()}
	if err := checkWritable(config.DataDir, true); err != nil {
		return fmt.Errorf("data directory: %w", err)
	}
	_, err := config.readCertificates()
	if err := cmp.Or(err, config.checkAuditLog(), config.checkListeners(ctx)); err != nil {
		return err
	}
	return m.checkDir()
}

// checkDir returns an error if the configuration conflicts with the data directory, or is invalid
// for the cluster that the member would create.
func (m *Member) checkDir() (err error) {
	m.dir, err = datadir.Read(m.config.DataDir, m.config.Name)
	if err != nil {
		return err
	}
	m.config.Name = m.dir.Name()
	m.endpoints = Endpoints{GRPC: cmp.Or(m.config.Advertise, m.config.Listen), HTTP: m.config.HTTP}
	c, err := m.clusterConfig()
	if err != nil {
		return err
	}
	m.node, err = cluster.New(c, nil)
	if err != nil {
		return err
	}
	if err := m.node.Check(); err != nil {
		return err
	}
	if m.node.State() != nil {
		m.warnOfIgnoredSettings()
	}
	return nil
}

func (c *Config) checkAuditLog() error {
	if c.AuditLog == "" || c.AuditLog == audit.Stdout {
		return nil
	}
	err := checkWritable(c.AuditLog, false)
	if errors.Is(err, fs.ErrNotExist) && filepath.Dir(c.AuditLog) == filepath.Clean(c.DataDir) {
		// Start will create the data directory.
		return nil
	} else if err != nil {
		return fmt.Errorf("--audit-log: %w", err)
	}
	return nil
}

// checkWritable returns an error unless the process may write to a file or a directory, or may
// create it. A directory is created together with its parents.
func checkWritable(path string, isDir bool) error {
	info, err := os.Stat(path)
	switch parent := filepath.Dir(path); {
	case errors.Is(err, fs.ErrNotExist) && parent != path:
		if _, err := os.Stat(parent); err != nil && !isDir {
			return err
		}
		return checkWritable(parent, true)
	case err != nil:
		return err
	case info.IsDir() && !isDir:
		return fmt.Errorf("%s is a directory", path)
	case !info.IsDir() && isDir:
		return fmt.Errorf("%s is not a directory", path)
	}
	if err := unix.Access(path, unix.W_OK); err != nil {
		return fmt.Errorf("%s can't be written: %w", path, err)
	}
	return nil
}

// checkListeners returns an error if a listen address does not belong to this host, or is used
// twice. It does not check that the ports are free, because the member itself may be running.
func (c *Config) checkListeners(ctx context.Context) error {
	taken := make(map[string]*net.TCPAddr)
	for _, a := range c.listened() {
		resolved, err := ports.Resolve(ctx, c.Logger, a.flag, a.addr)
		if err != nil {
			return err
		}
		tcp, err := net.ResolveTCPAddr("tcp", resolved)
		if err != nil {
			return fmt.Errorf("--%s %s: %w", a.flag, a.addr, err)
		}
		if own, err := isOfThisHost(tcp.IP); err != nil {
			return fmt.Errorf("listing the addresses of this host: %w", err)
		} else if !own {
			return fmt.Errorf("--%s %s: %w", a.flag, a.addr, errAddressAbsent)
		}
		for flag, other := range taken {
			if overlap(tcp, other) {
				return fmt.Errorf("--%s and --%s both use port %d: give each a port of its own", flag, a.flag, tcp.Port)
			}
		}
		taken[a.flag] = tcp
	}
	return nil
}

// overlap reports whether a process can listen on only one of the two addresses.
func overlap(a, b *net.TCPAddr) bool {
	sharesHost := a.IP.Equal(b.IP) || isWildcard(a.IP) || isWildcard(b.IP)
	return sharesHost && a.Port == b.Port && a.Port != 0
}

func isWildcard(ip net.IP) bool { return ip == nil || ip.IsUnspecified() }

func isOfThisHost(ip net.IP) (bool, error) {
	if isWildcard(ip) || ip.IsLoopback() {
		return true, nil
	}
	all, err := net.InterfaceAddrs()
	return slices.ContainsFunc(all, func(a net.Addr) bool {
		network, ok := a.(*net.IPNet)
		return ok && network.IP.Equal(ip)
	}), err
}
