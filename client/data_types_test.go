package client_test

import (
	"math/big"
	"slices"
	"testing"

	"github.com/ringd/ringd/client"
)

// Each method that changes a data type sends its changes and options, and returns the member's error.
func TestChangesOfDataTypes(t *testing.T) {
	scripted(t, func(t *testing.T, s *script, b *client.Bucket) {
		ctx, w := t.Context(), client.W(3)
		inMap := func(c client.Change) func() error {
			return func() error { return b.Map("k").Update(ctx, []client.Change{client.In("f", c)}, w) }
		}
		field := func(kind string) string { return `changes{fields{name:"f" kind:DATA_KIND_` + kind + `} ` }
		for _, c := range []struct {
			sent string
			do   func() error
		}{
			{`changes{increment:-2}`, func() error { return b.Counter("k").Increment(ctx, -2, w) }},
			{`changes{add:"a"} changes{add:""}`, func() error { return b.Set("k").Add(ctx, []string{"a", ""}, w) }},
			{`changes{assign:"v"}`, func() error { return b.Register("k").Assign(ctx, []byte("v"), w) }},
			{`changes{enable:false}`, func() error { return b.Flag("k").Enable(ctx, false, w) }},
			{`changes{observe:"a"} changes{observe:"b"}`, func() error { return b.HyperLogLog("k").Observe(ctx, []string{"a", "b"}, w) }},
			{``, func() error { return b.Update(ctx, "k", nil, w) }},
			{field("COUNTER") + `increment:1}`, inMap(client.Increment(1))},
			{field("SET") + `add:"a"}`, inMap(client.Add("a"))},
			{field("REGISTER") + `assign:""}`, inMap(client.Assign(nil))},
			{field("FLAG") + `enable:true}`, inMap(client.Enable(true))},
			{field("MAP") + `fields{name:"g" kind:DATA_KIND_SET} clear:true} cursor:""`, inMap(client.ClearField(client.KindSet, "g"))},
		} {
			sent := `update{options{w{number:3}} ` + c.sent + `}`
			s.expect(sent, `update{}`, sent, denied)
			same(t, results(c.do(), c.do()), nil, client.ErrDenied)
		}
		is(t, b.Counter("k").Increment(ctx, 1, client.IfMatch(nil)), client.ErrInvalid)
		is(t, b.Counter("k").Increment(ctx, 1, client.Replaces(client.Context("c"))), client.ErrInvalid)
	})
}

func fetch(fields string) string { return `fetch{wide_counters:true ` + fields + `}` }

// Each method that reads a data type passes its options with every page, and fails if any page fails.
func TestReadsOfDataTypes(t *testing.T) {
	scripted(t, func(t *testing.T, s *script, b *client.Bucket) {
		ctx, o := t.Context(), []client.FetchOption{client.R(3), client.Sloppy(false)}
		wide, _ := new(big.Int).SetString("9223372036854775808", 10)
		const wideEntry = `wide_counter:"9223372036854775808"`
		counter := func() []any { return results(b.Counter("k").Value(ctx, o...)) }
		register := func() []any { return results(b.Register("k").Value(ctx, o...)) }
		flag := func() []any { return results(b.Flag("k").Enabled(ctx, o...)) }
		contains := func() []any { return results(b.Set("k").Contains(ctx, "", o...)) }
		all := func() []any {
			var elements []string
			for e, err := range b.Set("k").All(ctx, o...) {
				if elements = append(elements, e); err != nil || e == "stop" {
					return results(elements, err)
				}
			}
			return results(elements, nil)
		}
		for _, c := range []struct {
			do    func() []any
			pages []string // pairs of the fields of a request and of its response
			want  []any
		}{
			{counter, []string{``, `entries{counter:-3}`}, results(int64(-3), nil)},
			{counter, []string{``, ``}, results(int64(0), nil)},
			{counter, []string{``, `entries{` + wideEntry + `}`}, results(int64(0), client.ErrInvalid)},
			{func() []any { return results(b.Counter("k").BigValue(ctx, o...)) }, []string{``, `entries{` + wideEntry + `}`}, results(wide, nil)},
			{register, []string{``, `cursor:"1"`, `cursor:"1"`, `entries{register:"v"}`}, results([]byte("v"), nil)},
			{register, []string{``, `entries{register:""}`}, results([]byte{}, nil)},
			{register, []string{``, ``}, results([]byte(nil), client.ErrNotFound)},
			{flag, []string{``, `entries{flag:true}`}, results(true, nil)},
			{flag, []string{``, `entries{flag:false}`}, results(false, nil)},
			{func() []any { return results(b.HyperLogLog("k").Cardinality(ctx, o...)) }, []string{``, `entries{cardinality:7}`}, results(uint64(7), nil)},
			{contains, []string{`element:""`, `entries{element:""}`}, results(true, nil)},
			{contains, []string{`element:""`, `context:"removed"`}, results(false, nil)},
			{all, []string{``, `entries{element:"a"} cursor:"1"`, `cursor:"1"`, `cursor:"2"`, `cursor:"2"`, `entries{element:"b"}`}, results([]string{"a", "b"}, nil)},
			{all, []string{``, `entries{element:"stop"} entries{element:"z"} cursor:"1"`}, results([]string{"stop"}, nil)},
			{func() []any { return results(b.Set("k").Page(ctx, client.Cursor("1"), 2, o...)) }, []string{
				`cursor:"1" limit:2`, `entries{element:"a"} cursor:"2"`,
			}, results([]string{"a"}, client.Cursor("2"), nil)},
			{func() []any { return results(b.Set("k").Size(ctx, o...)) }, []string{
				`count_only:true limit:1000`, `count:5 cursor:"1"`,
				`count_only:true limit:1000 cursor:"1"`, `cursor:"2"`,
				`count_only:true limit:1000 cursor:"2"`, `count:2`,
			}, results(7, nil)},
			{func() []any { return results(b.Map("k").Value(ctx, o...)) }, []string{
				``, `entries{fields{name:"f"} counter:1} entries{fields{name:"w"} ` + wideEntry + `} entries{fields{name:"f"} flag:false}
				entries{fields{name:"m"} fields{name:"s"} element:"a"} cursor:"1"`,
				`cursor:"1"`, `entries{fields{name:"m"} fields{name:"s"} element:"b"} entries{fields{name:"m"} fields{name:"n"} fields{name:"r"} register:"v"}`,
			}, results(&client.MapValue{
				Counters: map[string]int64{"f": 1}, BigCounters: map[string]*big.Int{"w": wide}, Flags: map[string]bool{"f": false},
				Maps: map[string]*client.MapValue{"m": {
					Sets: map[string][]string{"s": {"a", "b"}},
					Maps: map[string]*client.MapValue{"n": {Registers: map[string][]byte{"r": []byte("v")}}},
				}},
			}, nil)},
		} {
			var steps []string
			for page := range slices.Chunk(c.pages, 2) {
				asked := fetch(`r{number:3} sloppy:false ` + page[0])
				s.expect(append(slices.Clone(steps), asked, denied)...)
				same(t, c.do()[len(c.want)-1:], client.ErrDenied)
				steps = append(steps, asked, `fetch{`+page[1]+`}`)
			}
			s.expect(steps...)
			same(t, c.do(), c.want...)
		}
	})
}

// A removal carries the context of its element. Nothing is written unless all contexts could be read.
func TestRemovalsReadFirst(t *testing.T) {
	scripted(t, func(t *testing.T, s *script, b *client.Bucket) {
		ctx, set := t.Context(), b.Set("k")
		read := func(element string) string { return fetch(`r{symbol:QUORUM} element:"` + element + `"`) }
		s.expect(read(""), `fetch{entries{context:"1"}}`, read("never"), `fetch{}`, read("gone"), `fetch{context:"2"}`,
			`update{options{} changes{remove:"" context:"1"} changes{remove:"gone" context:"2"}}`, `update{}`)
		is(t, set.Remove(ctx, []string{"", "never", "gone"}), nil)
		s.expect(read("a"), `fetch{context:"1"}`, read("b"), denied, read("c"), `fetch{}`)
		is(t, set.Remove(ctx, []string{"a", "b", "c"}), client.ErrDenied)
		s.expect(fetch(`r{number:1} sloppy:true element:"a"`), `fetch{}`)
		is(t, set.Remove(ctx, []string{"a"}, client.W(1), client.Sloppy(true)), nil)

		const strict, inSet, inFlag = `r{symbol:QUORUM} sloppy:false `, `fields{name:"s" kind:DATA_KIND_SET} `, `fields{name:"f" kind:DATA_KIND_FLAG} `
		for found, pinned := range map[string]string{`fetch{}`: ``, `fetch{entries{context:"2"}}`: `context:"2"`} {
			s.expect(fetch(strict+inSet+`element:"a"`), `fetch{context:"1"}`, fetch(strict+inFlag), found,
				`update{options{w{number:1} delivery:DELIVERY_EXACTLY_ONCE} changes{`+inSet+`remove:"a" context:"1"} changes{`+inFlag+`enable:false `+pinned+`}}`, `update{}`)
			changes := []client.Change{client.In("s", client.Remove("a")), client.In("f", client.Enable(false))}
			is(t, b.Update(ctx, "k", changes, client.W(1), client.Deliver(client.ExactlyOnce)), nil)
		}
	})
}

// The last change of an element counts, even if it removes an element that the set never had.
func TestAddAndRemoveInOneUpdate(t *testing.T) {
	scripted(t, func(t *testing.T, s *script, b *client.Bucket) {
		add, remove, read := client.Add("a"), client.Remove("a"), fetch(`r{symbol:QUORUM} element:"a"`)
		s.expect(read, `fetch{}`, `update{options{} changes{add:"b"} changes{fields{name:"s" kind:DATA_KIND_SET} add:"a"}}`, `update{}`)
		is(t, b.Update(t.Context(), "k", []client.Change{add, client.Add("b"), client.In("s", add), remove}), nil)
		s.expect(read, `fetch{}`, `update{options{} changes{add:"a"}}`, `update{}`)
		is(t, b.Update(t.Context(), "k", []client.Change{remove, add}), nil)

		// Sets of one map are told apart by their names.
		const inS, inT = `fields{name:"s" kind:DATA_KIND_SET} `, `fields{name:"t" kind:DATA_KIND_SET} `
		s.expect(fetch(`r{symbol:QUORUM} `+inT+`element:"a"`), `fetch{}`, `update{options{} changes{`+inS+`add:"a"}}`, `update{}`)
		is(t, b.Update(t.Context(), "k", []client.Change{client.In("s", add), client.In("t", add), client.In("t", remove)}), nil)
	})
}

// A clear follows the member's cursor, with a new id for each piece. A failure after the first piece leaves the
// outcome unknown.
func TestClearInPieces(t *testing.T) {
	scripted(t, func(t *testing.T, s *script, b *client.Bucket) {
		piece := func(cursor string) string { return `update{options{} changes{clear:true} cursor:"` + cursor + `"}` }
		s.expect(piece(""), `update{cursor:"1"}`, piece("1"), `update{cursor:"2"}`, piece("2"), `update{}`)
		is(t, b.Set("k").Clear(t.Context()), nil)
		same(t, results(len(slices.Compact(s.ids))), 3)
		s.expect(piece(""), `update{cursor:"1"}`, piece("1"), denied)
		e := details(t, b.Set("k").Clear(t.Context()))
		same(t, results(e, e.MaybeApplied), client.ErrUnknown, true)
		// The answer to an at-most-once write has no cursor, so the member has to clear everything at once.
		s.expect(`update{options{delivery:DELIVERY_AT_MOST_ONCE} changes{clear:true}}`, `update{}`)
		is(t, b.Set("k").Clear(t.Context(), client.Deliver(client.AtMostOnce)), nil)
	})
}

// The retry sends no read, which would find what was added since the first try.
func TestARetriedUpdateKeepsItsFirstContexts(t *testing.T) {
	scripted(t, func(t *testing.T, s *script, b *client.Bucket) {
		const once = `options{delivery:DELIVERY_EXACTLY_ONCE} `
		const unknown = `error{code:4 maybe_applied:true lasting:true}`
		for sent, change := range map[string]client.Change{
			`remove:"a"`:   client.Remove("a"),
			`enable:false`: client.Enable(false),
			`fields{name:"f" kind:DATA_KIND_SET} remove:"a"`: client.In("f", client.Remove("a")),
		} {
			update := `update{` + once + `changes{` + sent + ` context:"first"}}`
			s.expect(update, unknown, update, `update{}`, "*", `fetch{context:"first"}`)
			err := b.Update(t.Context(), "k", []client.Change{change}, client.Deliver(client.ExactlyOnce))
			is(t, err, client.ErrUnknown)
			id := client.WithRequestID(err.(*client.Error).RequestID)
			is(t, b.Update(t.Context(), "k", []client.Change{change}, client.Deliver(client.ExactlyOnce), id), nil)
		}
		s.expect("*", `fetch{}`) // the set never had the element
		id := client.WithRequestID(client.NewRequestID())
		for range 2 {
			is(t, b.Set("k").Remove(t.Context(), []string{"a"}, id), nil)
		}
	})
}
