package redisimport

import (
	"errors"
	"reflect"
	"slices"
	"strconv"
	"time"

	"github.com/ringd/ringd/internal/format/pageorder"
	"github.com/ringd/ringd/internal/format/resp"
)

// A piece of a large key is complete when it reaches pieceBytes bytes or pieceArguments command
// arguments.
const pieceBytes, pieceArguments = 512 << 10, 4000

// requestBytesMax is the maximum size of the data in one request. Members accept 32 MiB, which must
// also hold the Lua script.
const requestBytesMax = 31 << 20

// inPages calls the given function until it reports the last page of elements. It adjusts the
// requested count so that each page is about pieceBytes in size.
func (c *largeKeyCopier) inPages(read func(count int) (isLast bool, _ error)) error {
	for count := 4; ; {
		before := c.key.bytes
		isLast, err := read(count)
		if err == nil {
			err = c.flushFull()
		}
		if err != nil || isLast {
			return err
		}
		count = max(1, min(4*count, argumentsMax, count*pieceBytes/int(c.key.bytes-before+1)))
	}
}

func (c *largeKeyCopier) list() error {
	from := 0
	return c.inPages(func(count int) (bool, error) {
		elements, err := c.ask("LRANGE", c.key.name, strconv.Itoa(from), strconv.Itoa(from+count-1))
		c.key.addElements(elements)
		from += count
		return len(elements) < count, err
	})
}

// windowBytes is the approximate memory limit for elements that are sorted together. textBytes is
// the overhead per string.
const windowBytes, textBytes = 64 << 20, 64

// copyByScan returns a function that copies a key using the given command: HSCAN, SSCAN or ZSCAN.
// The width is the number of strings per element. ringd stores a large key in pages, so the
// elements are sorted into page order first; in Redis' order, each element would rewrite a
// different page.
func copyByScan(command string, width int) func(*largeKeyCopier) error {
	return func(r *largeKeyCopier) error {
		var window []string
		cursor := "0"
		held := 0
		began := time.Now()
		return r.inPages(func(count int) (bool, error) {
			page, err := r.ask(command, r.key.name, cursor, "COUNT", strconv.Itoa(count))
			if err != nil {
				return false, err
			}
			if len(page) != 2 || len(page[1].Elements)%width != 0 {
				return false, r.source.wrapError(errors.New("malformed reply to " + command))
			}
			if err := r.checkFields(page[1].Elements); err != nil {
				return false, err
			}
			for _, e := range page[1].Elements {
				window = append(window, e.Text)
				held += len(e.Text) + textBytes
				r.key.bytes += int64(len(e.Text))
			}
			cursor = page[0].Text
			if cursor == "0" || held >= windowBytes || time.Since(began) > temporaryTTL/2 {
				r.key.content = append(r.key.content, r.key.kind.commands(inPageOrder(window, width))...)
				window = nil
				held = 0
				began = time.Now()
			}
			return cursor == "0", nil
		})
	}
}

// inPageOrder sorts the elements of a hash or set into the order in which ringd stores them. The
// width is the number of consecutive strings per element, the first of which is its name.
func inPageOrder(texts []string, width int) []string {
	order := make([]uint64, len(texts)/width) // high 32 bits: hash of the name; low 32 bits: index
	for i := range order {
		order[i] = uint64(pageorder.HashOf(texts[i*width]))<<32 | uint64(i*width)
	}
	slices.Sort(order)
	sorted := make([]string, 0, len(texts))
	for _, place := range order {
		sorted = append(sorted, texts[uint32(place):][:width]...)
	}
	return sorted
}

// stream copies the entries of a Redis stream, and then its consumer groups.
func (c *largeKeyCopier) stream() error {
	k := c.key
	k.add("XGROUP CREATE", "", "0", "MKSTREAM") // the only way to make a stream that has never had an entry
	k.add("XGROUP DESTROY", "")
	err := c.eachWithID([]string{"XRANGE", k.name}, []string{"COUNT"}, 2, func(entry []resp.Reply) {
		k.add(append([]string{"XADD", entry[0].Text}, textsOf(entry[1].Elements)...)...)
	})
	if err != nil {
		return err
	}
	info, err := c.ask("XINFO", "STREAM", k.name)
	if err != nil {
		return err
	}
	if stream := fieldsOf(info); stream["entries-added"] == "" { // before Redis 7
		k.add("XSETID", stream["last-generated-id"])
	} else {
		k.add("XSETID", stream["last-generated-id"], "ENTRIESADDED", stream["entries-added"],
			"MAXDELETEDID", stream["max-deleted-entry-id"])
	}
	groups, err := c.ask("XINFO", "GROUPS", k.name)
	for i := 0; i < len(groups) && err == nil; i++ {
		err = c.group(fieldsOf(groups[i].Elements))
	}
	if err != nil {
		return err
	}
	// Read the consumer groups again to detect changes, which WATCH does not report.
	after, err := c.ask("XINFO", "GROUPS", k.name)
	if err == nil && !reflect.DeepEqual(groups, after) {
		k.fail("its groups changed while it was read: stop its consumers and writers, and import again")
		return errSettled
	}
	return err
}

func (c *largeKeyCopier) group(info map[string]string) error {
	k, name := c.key, info["name"]
	if info["entries-read"] == "" {
		k.add("XGROUP CREATE", name, info["last-delivered-id"])
	} else {
		k.add("XGROUP CREATE", name, info["last-delivered-id"], "ENTRIESREAD", info["entries-read"])
	}
	consumers, err := c.ask("XINFO", "CONSUMERS", k.name, name)
	for i := 0; i < len(consumers) && err == nil; i++ {
		k.add("XGROUP CREATECONSUMER", name, fieldsOf(consumers[i].Elements)["name"])
		err = c.flushFull()
	}
	if err != nil {
		return err
	}
	return c.eachWithID([]string{"XPENDING", k.name, name}, nil, 4, func(pending []resp.Reply) {
		k.add("XCLAIM", name, pending[1].Text, "0", pending[0].Text, "IDLE", textOf(pending[2]),
			"RETRYCOUNT", textOf(pending[3]), "FORCE", "JUSTID")
	})
}

// eachWithID pages through a stream command such as XRANGE or XPENDING, and calls the given
// function for each entry. It appends an id range, the options and a count to the command. Each
// entry must have the given width, and begin with its id.
func (c *largeKeyCopier) eachWithID(command, options []string, width int, found func([]resp.Reply)) error {
	last := "-"
	return c.inPages(func(count int) (bool, error) {
		// Start each page at the last id already seen, because exclusive ranges require Redis 6.2.
		page, err := c.ask(slices.Concat(command, []string{last, "+"}, options, []string{strconv.Itoa(count + 1)})...)
		for _, one := range page {
			if len(one.Elements) != width {
				return false, c.source.wrapError(errors.New("malformed reply to " + command[0]))
			}
			if id := one.Elements[0].Text; id != last {
				found(one.Elements)
				last = id
			}
		}
		return len(page) <= count, err
	})
}

// fieldsOf converts a reply of alternating names and values to a map.
func fieldsOf(pairs []resp.Reply) map[string]string {
	fields := make(map[string]string)
	for i := 1; i < len(pairs); i += 2 {
		fields[pairs[i-1].Text] = textOf(pairs[i])
	}
	return fields
}

func textOf(r resp.Reply) string {
	if r.Kind == resp.KindInteger {
		return strconv.FormatInt(r.Integer, 10)
	}
	return r.Text
}
