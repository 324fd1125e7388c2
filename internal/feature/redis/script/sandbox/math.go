package sandbox

import (
	"math"
	"math/rand/v2"

	lua "github.com/yuin/gopher-lua"
)

const radiansPerDegree = math.Pi / 180

var mathFunctions = Functions{
	"abs": unary(math.Abs), "ceil": unary(math.Ceil), "floor": unary(math.Floor), "sqrt": unary(math.Sqrt),
	"exp": unary(math.Exp), "log": unary(math.Log), "log10": unary(log10), "pow": binary(math.Pow),
	"sin": unary(math.Sin), "cos": unary(math.Cos), "tan": unary(math.Tan),
	"sinh": unary(math.Sinh), "cosh": unary(math.Cosh), "tanh": unary(math.Tanh),
	"asin": unary(math.Asin), "acos": unary(math.Acos), "atan": unary(math.Atan), "atan2": binary(math.Atan2),
	"fmod": binary(math.Mod), "mod": binary(math.Mod), "max": extreme(1), "min": extreme(-1),
	"random": random, "randomseed": seedRandom,

	"deg":   unary(func(f float64) float64 { return f / radiansPerDegree }),
	"rad":   unary(func(f float64) float64 { return f * radiansPerDegree }),
	"ldexp": func(c Call) int { return c.Return(lua.LNumber(math.Ldexp(c.number(1), c.integer(2)))) },
	"frexp": func(c Call) int {
		fraction, exponent := math.Frexp(c.number(1))
		return c.Return(lua.LNumber(fraction), lua.LNumber(exponent))
	},
	"modf": func(c Call) int {
		whole, fraction := math.Modf(c.number(1))
		return c.Return(lua.LNumber(whole), lua.LNumber(fraction))
	},
}

func unary(f func(float64) float64) Function {
	return func(c Call) int { return c.Return(lua.LNumber(f(c.number(1)))) }
}

func binary(f func(a, b float64) float64) Function {
	return func(c Call) int { return c.Return(lua.LNumber(f(c.number(1), c.number(2)))) }
}

// log10 is like math.Log10, but is exact for powers of ten, as in C. Scripts rely on that to count
// digits.
func log10(f float64) float64 {
	if whole := math.Round(math.Log10(f)); math.Pow(10, whole) == f {
		return whole
	}
	return math.Log10(f)
}

func extreme(sign float64) Function {
	return func(c Call) int {
		best := c.number(1)
		for i := 2; i <= c.GetTop(); i++ {
			if f := c.number(i); sign*f > sign*best {
				best = f
			}
		}
		return c.Return(lua.LNumber(best))
	}
}

func (m *Machine) seed(seed uint64) { m.random = rand.New(rand.NewPCG(seed, 0)) }

func seedRandom(c Call) int {
	c.machine.seed(math.Float64bits(c.number(1)))
	return 0
}

func random(c Call) int {
	m := c.machine
	if m.random == nil {
		m.seed(m.host.Random())
	}
	lowest := 1
	switch c.GetTop() {
	case 0:
		return c.Return(lua.LNumber(m.random.Float64()))
	case 1:
	case 2:
		lowest = c.integer(1)
	default:
		c.failf("wrong number of arguments")
	}
	highest := c.integer(c.GetTop())
	c.require(lowest <= highest, c.GetTop(), "interval is empty")
	return c.Return(lua.LNumber(lowest + m.random.IntN(highest-lowest+1)))
}
