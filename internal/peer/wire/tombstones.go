package wire

import (
	"github.com/ringd/ringd/internal/peer/peerpb"
	"github.com/ringd/ringd/replica"
)

func packFindStrays(m replica.FindStrays) (*peerpb.FindStrays, error) {
	return &peerpb.FindStrays{Members: m.Members}, nil
}

func unpackFindStrays(m *peerpb.FindStrays) (replica.FindStrays, error) {
	return replica.FindStrays{Members: m.GetMembers()}, nil
}

func packFindStraysAnswer(m replica.FindStraysAnswer) (*peerpb.FindStraysAnswer, error) {
	return &peerpb.FindStraysAnswer{Any: m.Any, HasHints: m.HasHints}, nil
}

func unpackFindStraysAnswer(m *peerpb.FindStraysAnswer) (replica.FindStraysAnswer, error) {
	return replica.FindStraysAnswer{Any: m.GetAny(), HasHints: m.GetHasHints()}, nil
}

func sizeOfTrimTrees(m replica.TrimTrees) int { return keyParts + keyBytes(m.After) }

func packTrimTrees(m replica.TrimTrees) (*peerpb.TrimTrees, error) {
	return &peerpb.TrimTrees{After: packKey(m.After)}, nil
}

func unpackTrimTrees(m *peerpb.TrimTrees) (replica.TrimTrees, error) {
	after, err := unpackKey(m.GetAfter())
	return replica.TrimTrees{After: after}, err
}

func sizeOfTrimTreesAnswer(m replica.TrimTreesAnswer) int { return keyParts + keyBytes(m.Next) }

func packTrimTreesAnswer(m replica.TrimTreesAnswer) (*peerpb.TrimTreesAnswer, error) {
	return &peerpb.TrimTreesAnswer{Next: packKey(m.Next)}, nil
}

func unpackTrimTreesAnswer(m *peerpb.TrimTreesAnswer) (replica.TrimTreesAnswer, error) {
	next, err := unpackKey(m.GetNext())
	return replica.TrimTreesAnswer{Next: next}, err
}
