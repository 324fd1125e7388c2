package service_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"testing"
	"time"

	"github.com/ringd/ringd/client"
	"github.com/ringd/ringd/service"
)

func TestCoverage(t *testing.T) {
	type kind struct {
		service        string
		list           service.Coverage[string, map[string]int]
		create, delete func(t *testing.T, key string)
	}
	of := func(s scripted) kind {
		return kind{
			s.Name(), s.list,
			func(t *testing.T, key string) { s.call(t, clientOf(gateway), key, script{Add: 2}) },
			func(t *testing.T, key string) { s.call(t, clientOf(gateway), key, script{Delete: true}) },
		}
	}
	for name, k := range map[string]kind{
		"strict": of(census), "in memory": of(caches),
		"merging": {
			notes.Name(), listNotes,
			func(t *testing.T, key string) {
				editAt(t, gateway, editNote, key, "add tea, add jam, increment 1, enable, assign a")
			},
			func(t *testing.T, key string) { editAt(t, gateway, editNote, key, "delete") },
		},
	} {
		t.Run(name, func(t *testing.T) {
			prefix, want := newKey(), make(map[string]int)
			for i := range 12 {
				key := fmt.Sprint(prefix, i)
				k.create(t, key)
				want[key] = 2
			}
			k.create(t, prefix+"deleted")
			k.delete(t, prefix+"deleted")
			for _, via := range []*client.Client{remote, clientOf(gateway)} {
				if got, err := k.list.Call(patient(t), via, prefix); err != nil || !maps.Equal(got, want) {
					t.Errorf("the result is %v, %v, want %v", got, err, want)
				}
			}

			k.create(t, prefix+"!")
			got, err := k.list.Call(patient(t), remote, prefix)
			partial, ok := errors.AsType[*client.PartialError](err)
			if !ok || len(partial.Missing) != 1 || partial.Partitions != partitions || !errors.Is(err, errRefused) {
				t.Fatalf("with one partition that fails, the error is %v", err)
			}
			// The missing partition has exactly what the result lacks.
			for p := range partial.Missing {
				k.delete(t, prefix+"!")
				body, err := remote.Service(k.service).CallPartition(patient(t), p, "list", fmt.Appendf(nil, "%q", prefix))
				before := len(got)
				var rest map[string]int
				check(errors.Join(err, json.Unmarshal(body, &rest)))
				if maps.Copy(got, rest); !maps.Equal(got, want) || before+len(rest) != len(want) {
					t.Errorf("partition %d has %v, and all together have %v, want %v", p, rest, got, want)
				}
			}
		})
	}
}

func TestCoverageNamesThePartitionsBehindACut(t *testing.T) {
	census.read(t, remote, newKey()) // the bucket type exists from then on
	cut(t, "m1")
	soon, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
	defer cancel()
	_, err := census.list.Call(soon, clientOf("m1"), newKey())
	partial, ok := errors.AsType[*client.PartialError](err)
	if !ok || len(partial.Missing) != partitions {
		t.Fatalf("at a member that is cut off, the error is %v", err)
	}
	if _, ok := errors.AsType[*client.CallError](err); ok {
		t.Errorf("the error blames the handler: %v", err)
	}
	if _, err := census.list.Call(patient(t), clientOf("m2"), newKey()); err != nil {
		t.Errorf("on the side of the majority: %v", err)
	}
}

func TestMistakesInCallsOfPartitions(t *testing.T) {
	s := remote.Service("census")
	err := settle(t, func(string) error {
		_, err := s.CallPartition(patient(t), partitions, "list", nil)
		return err
	})
	wantError(t, err, client.ErrInvalid, "use 0 to 7")
	err = settle(t, func(string) error {
		_, err := s.CallPartition(patient(t), 0, "list", nil, once)
		return err
	})
	wantError(t, err, client.ErrInvalid, "can't be exactly once")
	err = settle(t, func(string) error {
		return s.CallAll(patient(t), "do", nil, func(int, []byte) error { return nil })
	})
	wantError(t, err, client.ErrInvalid, "8 of 8 partitions")
}
