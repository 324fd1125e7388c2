package pubsub

import (
	"context"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/cmd/ringctl/internal/cli"
	"github.com/ringd/ringd/cmd/ringctl/internal/exit"
	"github.com/ringd/ringd/cmd/ringctl/internal/printing"
)

type subscribeFlags struct {
	queue string
	count uint
}

func subscribeCommand(ctl *cli.Session) *cobra.Command {
	var f subscribeFlags
	cmd := &cobra.Command{
		Use:   "subscribe PATTERN",
		Short: "Print the messages of topics as they are published",
		Long: `subscribe prints the messages of the topics that match PATTERN, until Ctrl-C. In a
pattern, * stands for any characters: put it in quotes. If the member fails, subscribe
continues at another one.

Each line has the topic, a tab, and the message. A note on stderr says when the
subscription is in force, and where messages may be missing.

With "-o json" each line is an object: topic and data, or topic_b64 and data_b64 for
what is not text. A gap is the object gap, with reason and ongoing.`,
		Example: `  ringctl subscribe 'carts.*'
  ringctl subscribe jobs --queue workers
  ringctl subscribe deployed --count 1`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return ctl.WithClient(cmd, func(ctx context.Context, c *client.Client) error {
				return f.subscribe(ctx, ctl, c, args[0])
			})
		},
	}
	cmd.Flags().StringVar(&f.queue, "queue", "", "share the messages with the other subscribers that name this queue")
	cmd.Flags().UintVar(&f.count, "count", 0, "end after so many messages (default: never)")
	return cmd
}

func (f subscribeFlags) subscribe(ctx context.Context, ctl *cli.Session, c *client.Client, pattern string) error {
	var options []client.SubscribeOption
	if f.queue != "" {
		options = append(options, client.InQueue(f.queue))
	}
	s, err := c.Subscribe(ctx, pattern, options...)
	if err != nil {
		return err
	}
	defer s.Close()
	if strings.HasSuffix(pattern, ">") || strings.HasSuffix(pattern, "#") {
		ctl.Note("the only wildcard is *, which also matches dots and slashes")
	}
	ctl.Note("subscribed to " + printing.Name(pattern))
	for got := uint(0); f.count == 0 || got < f.count; {
		m, err := s.Next(ctx)
		switch {
		case ctx.Err() != nil && f.count == 0:
			return nil
		case ctx.Err() != nil:
			return exit.New(exit.Failed, "", "interrupted after %d of %d messages", got, f.count)
		case err != nil:
			ctl.SetAnswered(false) // with "-o json", print the error on stdout as the last object
		case m.Gap != nil:
			err = printGap(ctl, m.Gap)
		default:
			got++
			err = printMessage(ctl, m)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func printGap(ctl *cli.Session, gap *client.Gap) error {
	switch {
	case ctl.JSON():
		return printing.JSONLine(ctl.Out, map[string]any{
			"gap": map[string]any{"reason": gap.Reason, "ongoing": gap.Ongoing},
		})
	case gap.Ongoing:
		ctl.Note("messages may be missing from here on: " + printing.OneLine(gap.Reason))
	default:
		ctl.Note("messages may be missing up to here: " + printing.OneLine(gap.Reason))
	}
	return nil
}

func printMessage(ctl *cli.Session, m client.Message) error {
	if !ctl.JSON() {
		_, err := fmt.Fprintf(ctl.Data(), "%s\t%s\n", printing.Name(m.Topic), printing.Name(string(m.Data)))
		return err
	}
	line := make(map[string]any)
	for name, value := range map[string][]byte{"topic": []byte(m.Topic), "data": m.Data} {
		if utf8.Valid(value) {
			line[name] = string(value)
		} else {
			line[name+"_b64"] = value
		}
	}
	return printing.JSONLine(ctl.Out, line)
}
