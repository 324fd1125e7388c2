// Package cli provides the parts that all ringctl commands share: the session, with its output and
// connection, and common flags. Code that only one command package needs belongs in that package.
package cli

import (
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
)

// Streams holds a command's stdin, stdout and stderr, and records which of them are terminals.
type Streams struct {
	In                      io.Reader
	Out, Err                io.Writer
	InTerminal, OutTerminal bool
	ErrTerminal             bool
	// OutColumns and ErrColumns are the widths of terminals. They are 0 for other outputs, and if a width is not known.
	OutColumns, ErrColumns int
	// OneOutput means that Out and Err are the same terminal, file or pipe.
	OneOutput bool
	// AskSecret prints a prompt on the terminal, and reads a line without showing it. It may be nil.
	AskSecret func(ctx context.Context, prompt string) (string, error)
	// Dial, if not nil, makes the connections to members in place of TCP.
	Dial func(ctx context.Context, address string) (net.Conn, error)
}

// Session is the state of one run of ringctl. It holds only state that all commands share.
type Session struct {
	Streams
	// Args is the command line, without the name of the program.
	Args []string
	// Getenv reads an environment variable.
	Getenv func(string) string
	// Timeout is the time limit of each request.
	Timeout time.Duration

	in          *interruptibleReader // the reader behind In
	out, errOut *terminalWriter      // the writers behind Out and Err

	// These fields, like Timeout, are set by the global flags.
	addrs  []string
	output string
	login  loginFlags
}

// Environment variables and defaults for the global flags.
const (
	addrVariable   = "RINGCTL_ADDR"
	defaultAddr    = "127.0.0.1:7600"
	defaultTimeout = 5 * time.Second
)

// NewSession returns the Session for one invocation of ringctl. Once ctx has ended, its streams no
// longer block. The caller must call Close.
func NewSession(ctx context.Context, args []string, getenv func(string) string, streams Streams) *Session {
	if WantsJSON(args) { // wrapping a line inside a string would make the JSON invalid
		streams.OutColumns = 0
		streams.ErrColumns = 0
	}
	in := &interruptibleReader{ctx: ctx, stream: streams.In}
	out := newOutput(ctx, streams.Out, streams.OutTerminal, streams.OutColumns)
	errOut := newOutput(ctx, streams.Err, streams.ErrTerminal, streams.ErrColumns)
	streams.In = in
	streams.Out = out
	streams.Err = errOut
	return &Session{Streams: streams, Args: args, Getenv: getenv, in: in, out: out, errOut: errOut}
}

// Close flushes the output.
func (s *Session) Close() {
	s.errOut.close()
	s.out.close()
}

// DefineFlags registers the global flags on root, and arranges for them to be validated before any
// command runs.
func (s *Session) DefineFlags(root *cobra.Command) {
	flags := root.PersistentFlags()
	flags.StringSliceVar(&s.addrs, "addr", s.defaultAddrs(),
		"members to ask, HOST:PORT; repeated or with commas (environment: "+addrVariable+")")
	flags.StringVarP(&s.output, "output", "o", "table", "table or json")
	flags.DurationVar(&s.Timeout, "timeout", defaultTimeout, "time limit of each request")
	s.defineLogin(root)
	root.PersistentPreRunE = func(*cobra.Command, []string) error { return s.check() }
	Must(root.RegisterFlagCompletionFunc("output",
		cobra.FixedCompletions([]string{"table", "json"}, cobra.ShellCompDirectiveNoFileComp)))
	Must(root.RegisterFlagCompletionFunc("addr", cobra.NoFileCompletions))
}

func (s *Session) defaultAddrs() []string {
	if list := s.Getenv(addrVariable); list != "" {
		return strings.Split(list, ",")
	}
	return []string{defaultAddr}
}

// check validates the global flags.
func (s *Session) check() error {
	if s.output != "table" && s.output != "json" {
		bad := s.output
		s.output = "table"
		return fmt.Errorf("-o %s: use table or json", bad)
	}
	if s.Timeout <= 0 {
		return fmt.Errorf("--timeout %v: it has to be above 0", s.Timeout)
	}
	for i, addr := range s.addrs {
		s.addrs[i] = strings.TrimSpace(addr) // spaces may follow the commas of a list
	}
	return checkAddrs(s.addrs)
}

// JSON reports whether the user has asked for JSON.
func (s *Session) JSON() bool { return s.output == "json" }

// Report prints e, the error that ended the command.
func (s *Session) Report(e *exit.Error) {
	asJSON := s.JSON() || WantsJSON(s.Args)
	exit.Report(s.Err, e, asJSON)
	if asJSON && !s.OneOutput && !s.out.answered.Load() {
		exit.Report(s.Out, e, true) // programs that parse the JSON read stdout
	}
}

// WantsJSON reports whether a command line asks for "-o json", even if the command line can't be parsed.
func WantsJSON(args []string) bool {
	for i, arg := range args {
		switch arg {
		case "--":
			return false
		case "-o", "--output":
			if i+1 < len(args) && args[i+1] == "json" {
				return true
			}
		case "-ojson", "-o=json", "--output=json":
			return true
		}
	}
	return false
}
