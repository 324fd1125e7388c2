package script

import (
	"strings"
	"sync"
)

// cacheBytesMax bounds the memory of the compiled scripts. It holds several hundred of the usual size.
const cacheBytesMax = 16 << 20

// scriptCache keeps compiled scripts by their source. When it is full, it drops arbitrary ones.
type scriptCache struct {
	mu struct {
		sync.Mutex
		scripts map[string]*compiledScript
		bytes   int
	}
}

func (c *scriptCache) load(source string) (*compiledScript, error) {
	c.mu.Lock()
	code := c.mu.scripts[source]
	c.mu.Unlock()
	if code != nil {
		return code, nil
	}
	code, err := compile(source)
	if err == nil {
		c.add(strings.Clone(source), code)
	}
	return code, err
}

func (c *scriptCache) add(source string, code *compiledScript) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.mu.scripts == nil {
		c.mu.scripts = map[string]*compiledScript{}
	}
	if c.mu.scripts[source] != nil {
		return
	}
	c.mu.bytes += code.program.Size()
	for oldSource, old := range c.mu.scripts {
		if c.mu.bytes <= cacheBytesMax {
			break
		}
		c.mu.bytes -= old.program.Size()
		delete(c.mu.scripts, oldSource)
	}
	c.mu.scripts[source] = code
}
