package admin

import (
	"fmt"

	ringdv1 "github.com/ringd/ringd/api/ringd/v1"
)

// Memory is how much memory a member uses, and how much it may use. UsedBytes is 0 if it is unknown.
type Memory struct{ UsedBytes, LimitBytes int64 }

func memoryTo(m Memory) *ringdv1.Memory {
	return &ringdv1.Memory{UsedBytes: uint64(m.UsedBytes), LimitBytes: uint64(m.LimitBytes)}
}

// memoryWarnings warns if a member exceeds its limit by more than a tenth. The garbage collector's
// limit is soft, so a smaller excess is normal under overload.
func memoryWarnings(m *ringdv1.Member) []string {
	used := m.GetMemory().GetUsedBytes()
	limit := m.GetMemory().GetLimitBytes()
	if used <= limit+limit/10 {
		return nil
	}
	return []string{
		fmt.Sprintf("member %s uses %d MiB of memory, above its limit of %d MiB: raise --memory, or lower --clients-max",
			m.Name, used>>20, limit>>20),
	}
}
