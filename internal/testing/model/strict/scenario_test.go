package strict_test

import "slices"

// scenario bounds what may happen.
type scenario struct {
	// n is the number of owners at the start, and so the class. The default is 3.
	n int
	// leader has put the first value. All owners but those in missed have voted for it.
	leader uint8
	missed set
	// isNew says that there is no first value. IsShared says that the first owner uses shared terms, which isNew implies.
	isNew, isShared bool
	// calls are the further calls, numbered from 1.
	calls []call
	// avoidB are the calls whose coordinators take B to be down, and so send their offers to C.
	avoidB set
	// prefix has the labels of the steps that lead to the first state. They spend no budget.
	prefix []string
	change change
	budget budget
	// lazy are the members that sync in a step of their own. The others sync at once.
	lazy set
	// faulty are the members that may crash, lose their store, or find their record corrupt.
	faulty set
	// closers are the members that may begin to close a term. Reapers are the members that may note that they have merged
	// the closed terms, and remove their record.
	closers, reapers set
	// pairs, if not empty, limits the exchanges to those in which one of these members takes part.
	pairs set
}

const (
	a, b, c = memberA, memberB, memberC
	n       = memberN
)

// These prefixes take the steps by which a deleted key is forgotten.
var (
	allMerge = []string{
		"A closes the term of its register", "A and B are compared", "A and C are compared", "A and B are compared", "A and C are compared",
		"A notes that it has merged the closed terms", "A and B are compared", "A and C are compared",
	}
	allRemove = []string{
		"A and B are compared", "A and C are compared", "B and C are compared", "A removes its record", "B removes its record", "C removes its record",
	}
)

// toFour and toFive take the steps by which three owners become four, and four become five.
var (
	toFour = []string{
		"C fences itself", "C and D are compared, and the log finishes the move",
		"A learns of the new ring", "B learns of the new ring", "C learns of the new ring",
		"B and D are compared", "C and D are compared", "the log notes that D has caught up",
	}
	toFive = []string{
		"D fences itself", "D and E are compared, and the log finishes the move",
		"A learns of the new ring", "B learns of the new ring", "C learns of the new ring", "D learns of the new ring",
		"B and E are compared", "C and E are compared", "D and E are compared", "the log notes that E has caught up",
	}
)

// shared is the step after which A offers its first writes.
const shared = "A wins a shared term with B"

// small are the scenarios that are always explored.
var small = map[string]scenario{
	"two candidates":   {calls: []call{{cas, b, 0}, {cas, c, 0}}, budget: budget{campaigns: 3}},
	"lost connection":  {calls: []call{{put, a, 0}, {put, b, 0}}, budget: budget{campaigns: 2, losses: 1}},
	"former leader":    {calls: []call{{del, b, 0}, {create, a, 0}}, budget: budget{campaigns: 2}},
	"read":             {missed: of(c), calls: []call{{put, a, 0}, {get, c, 0}}, budget: budget{campaigns: 1, losses: 1}},
	"write taken over": {missed: of(c), calls: []call{{put, a, 0}, {get, b, 0}}, budget: budget{campaigns: 2}},
	"retry":            {calls: []call{{cas, a, 0}, {casAgain, b, of(1)}, {put, a, of(1)}}, budget: budget{campaigns: 1}},
	"copied state":     {calls: []call{{cas, a, 0}, {cas, b, 0}}, budget: budget{campaigns: 1, slows: 1}},
	"crash of a voter": {calls: []call{{cas, a, 0}, {cas, c, 0}}, lazy: of(b), faulty: of(b), budget: budget{campaigns: 1, crashes: 1}},
	"crash of a candidate": {
		calls: []call{{cas, a, 0}, {cas, b, 0}}, lazy: of(b), faulty: of(b), budget: budget{campaigns: 1, crashes: 1},
	},
	"crash of the leader": {
		calls: []call{{put, a, 0}, {put, a, of(1)}}, lazy: of(a), faulty: of(a), budget: budget{campaigns: 1, crashes: 1},
	},
	"crash and read": {
		calls: []call{{put, a, 0}, {get, b, of(1)}}, lazy: of(a), faulty: of(a), budget: budget{campaigns: 1, crashes: 1},
	},

	"move of a voter":    {leader: b, calls: []call{{cas, b, 0}, {cas, c, 0}}, change: move, budget: budget{campaigns: 1}},
	"move of the leader": {calls: []call{{cas, a, 0}, {cas, n, 0}}, change: move, budget: budget{campaigns: 1}},
	"rebuild":            {calls: []call{{cas, a, 0}, {cas, n, 0}}, change: rebuild, budget: budget{campaigns: 1, exchanges: 2}},
	"lost store":         {calls: []call{{cas, a, 0}, {cas, c, 0}}, faulty: of(a, b), budget: budget{campaigns: 1, wipes: 1, exchanges: 2}},
	"corrupt record":     {calls: []call{{cas, a, 0}, {cas, c, 0}}, faulty: of(a, b), budget: budget{campaigns: 1, damages: 1}},
	"five owners, lost store": {
		n: 5, calls: []call{{put, a, 0}}, faulty: of(b), pairs: of(b), budget: budget{wipes: 1, exchanges: 4},
	},
	"five owners, lost store and rebuild": {
		n: 5, calls: []call{{put, a, 0}}, change: rebuild, faulty: of(b), pairs: of(b), budget: budget{exchanges: unlimited},
		prefix: []string{
			"call 1 (put at A) begins", "Propose of call 1 to A arrives", "Accept 100002 of call 1 to B arrives", "B loses its store",
			"B and D are compared", "B and E are compared",
		},
	},

	"1 to 3": {n: 1, calls: []call{{cas, a, 0}, {cas, c, 0}}, change: raise, budget: budget{campaigns: 1}},
	"1 to 3, crash and read": {
		n: 1, calls: []call{{put, a, 0}, {get, b, 0}}, change: raise, lazy: of(a), faulty: of(a), budget: budget{campaigns: 1, crashes: 1},
	},
	"1 to 3 and forgetting": {
		n: 1, calls: []call{{del, a, 0}}, change: raise, closers: of(a), reapers: of(a, b), budget: budget{closings: 1, exchanges: unlimited},
	},
	"1 to 3 and an offer": {
		n: 1, isNew: true, calls: []call{{create, a, 0}, {create, c, 0}}, change: raise, budget: budget{campaigns: 1, sharings: 1},
	},
	"3 to 5": {calls: []call{{put, a, 0}}, change: raise, pairs: of(memberD, memberE), budget: budget{exchanges: 5}},
	"3 to 5 and an offer": {
		isNew: true, missed: of(a, b), calls: []call{{put, c, 0}, {create, a, 0}}, change: raise, budget: budget{campaigns: 2, sharings: 1},
		prefix: slices.Concat(toFour, toFive, []string{"call 1 completes"}),
	},

	"forgetting": {
		missed: of(c), calls: []call{{del, a, 0}}, closers: of(a, b), reapers: of(a, b, c), budget: budget{closings: 1, exchanges: unlimited},
	},
	"forgetting and a put": {
		calls: []call{{del, a, 0}, {put, a, 0}}, prefix: []string{"call 1 completes"}, closers: of(c), reapers: of(c),
		budget: budget{campaigns: 1, closings: 1, exchanges: unlimited},
	},
	"forgetting and promises": {
		calls: []call{{del, a, 0}, {create, a, 0}, {create, b, 0}}, reapers: of(c), budget: budget{campaigns: 2},
		prefix: slices.Concat([]string{"call 1 completes"}, allMerge, allRemove[:3]),
	},
	"forgetting and a retry": {
		calls: []call{{cas, a, 0}, {casAgain, b, 0}, {del, a, 0}}, reapers: of(a, b, c), budget: budget{campaigns: 1, exchanges: unlimited},
		prefix: slices.Concat([]string{"call 1 completes", "call 3 completes"}, allMerge),
	},
	"forgetting and late values": {
		calls: []call{{put, a, 0}, {del, a, 0}}, reapers: of(a, b, c), budget: budget{exchanges: unlimited},
		prefix: slices.Concat([]string{
			"call 1 (put at A) begins", "Propose of call 1 to A arrives", "A and B begin a slow exchange", "A and C begin a slow exchange",
			"call 2 completes",
		}, allMerge),
	},
	"forgetting and a late deletion": {
		calls: []call{{del, a, 0}}, faulty: of(a), closers: of(b), reapers: of(c), budget: budget{closings: 2, exchanges: unlimited},
		prefix: []string{"call 1 (delete at A) begins", "Propose of call 1 to A arrives", "A and C begin a slow exchange", "A loses its store"},
	},
	"forgetting and a move": {
		leader: b, calls: []call{{del, b, 0}}, change: move, closers: of(b), reapers: of(c), budget: budget{closings: 1, exchanges: unlimited},
	},
	"forgetting and a rebuild": {
		calls: []call{{del, a, 0}}, change: rebuild, closers: of(b), reapers: of(c), budget: budget{closings: 1, exchanges: unlimited},
	},
	"two moves of a forgotten key": {
		calls: []call{{del, a, 0}, {put, n, 0}}, change: twoMoves, budget: budget{campaigns: 2},
		prefix: slices.Concat([]string{"call 1 completes"}, allMerge, allRemove),
	},

	"campaign for a shared term": {isNew: true, calls: []call{{create, a, 0}, {create, b, 0}}, budget: budget{campaigns: 2}},
	"offer and a candidate": {
		isNew: true, prefix: []string{shared}, calls: []call{{create, a, 0}, {create, c, 0}}, budget: budget{campaigns: 2, losses: 1},
	},
	"offer for a key that the first owner has missed": {
		isNew: true, missed: of(a), prefix: []string{"call 1 completes", shared}, calls: []call{{put, b, 0}, {create, a, 0}}, budget: budget{campaigns: 1},
	},
	"offer and a second write": {
		isNew: true, prefix: []string{shared}, calls: []call{{create, a, 0}, {create, a, 0}}, budget: budget{losses: 1},
	},
	"offer and a crash": {
		isNew: true, prefix: []string{shared}, calls: []call{{put, a, 0}, {put, a, of(1)}}, avoidB: of(2), lazy: of(a), faulty: of(a),
		budget: budget{crashes: 1, sharings: 1},
	},
	"offer and a lost vote": {
		isNew: true, prefix: []string{shared}, calls: []call{{put, a, 0}}, faulty: of(b), budget: budget{campaigns: 1, wipes: 1, exchanges: 2},
	},
	"offer and a lost store": {
		isNew: true, calls: []call{{put, a, 0}, {put, a, of(1)}}, avoidB: of(2), faulty: of(a), pairs: of(a),
		budget: budget{wipes: 1, exchanges: 2, sharings: 2},
	},
	"offer and a corrupt record": {
		isNew: true, prefix: []string{shared}, calls: []call{{put, a, 0}}, faulty: of(a, b), budget: budget{campaigns: 1, damages: 1},
	},
	"offer and a move": {
		isNew: true, prefix: []string{shared}, calls: []call{{create, a, 0}, {create, n, 0}}, change: move, budget: budget{campaigns: 1, sharings: 1},
	},
	"offer and a rebuild": {
		isNew: true, prefix: []string{shared}, calls: []call{{create, a, 0}, {create, n, 0}}, change: rebuild,
		budget: budget{campaigns: 1, exchanges: 2, sharings: 1},
	},
	"offer of a forgotten key": {
		calls: []call{{del, a, 0}, {create, a, 0}, {create, b, 0}}, reapers: of(b), isShared: true, budget: budget{campaigns: 1, sharings: 1},
		prefix: slices.Concat([]string{"call 1 completes"}, allMerge, allRemove[:4]),
	},
}

// large are the scenarios that are explored with -model.large.
var large = map[string]scenario{
	"three calls":                 {calls: []call{{cas, a, 0}, {put, b, 0}, {get, c, 0}}, budget: budget{campaigns: 2, losses: 1}},
	"two writes at one candidate": {calls: []call{{put, b, 0}, {cas, b, 0}, {cas, a, 0}}, budget: budget{campaigns: 2}},
	"crashes": {
		calls: []call{{cas, a, 0}, {cas, b, 0}}, lazy: of(a, b, c), faulty: of(a, b, c), budget: budget{campaigns: 2, crashes: 2},
	},
	"move, crash and exchange": {
		calls: []call{{cas, a, 0}, {cas, b, 0}}, change: move, lazy: of(a), faulty: of(a, b), budget: budget{campaigns: 1, crashes: 1, exchanges: 1},
	},
	"3 to 5 and a candidate": {
		calls: []call{{cas, a, 0}, {cas, c, 0}}, change: raise, pairs: of(memberD, memberE), budget: budget{campaigns: 1, exchanges: 2},
	},
	"two moves": {calls: []call{{cas, a, 0}, {cas, c, 0}}, change: twoMoves, budget: budget{campaigns: 1, exchanges: 1}},
	"rebuild and a read": {
		calls: []call{{put, a, 0}, {put, n, 0}, {get, a, 0}}, change: rebuild, budget: budget{campaigns: 1, exchanges: 2},
	},
	"lost store and a slow exchange": {
		calls: []call{{cas, a, 0}, {cas, c, 0}}, faulty: of(a, b), budget: budget{campaigns: 1, wipes: 1, exchanges: 2, slows: 1},
	},
	"five owners, any lost store and rebuild": {
		n: 5, calls: []call{{put, a, 0}}, change: rebuild, faulty: of(b), pairs: of(b, n), budget: budget{wipes: 1, exchanges: unlimited},
	},
	"forgetting and a candidate": {
		calls: []call{{del, a, 0}, {put, b, 0}}, closers: of(a), reapers: of(a), budget: budget{campaigns: 1, closings: 1, exchanges: unlimited},
	},
	"forgetting, a candidate and a slow exchange": {
		calls: []call{{del, a, 0}, {cas, b, 0}}, closers: of(a), reapers: of(a), budget: budget{campaigns: 1, closings: 1, exchanges: unlimited, slows: 1},
		prefix: []string{"call 1 (delete at A) begins", "Propose of call 1 to A arrives"},
	},
	"forgetting and a lost store": {
		calls: []call{{del, a, 0}}, faulty: of(a, c), closers: of(b), reapers: of(c), budget: budget{closings: 1, wipes: 1, exchanges: unlimited, slows: 1},
	},
	"two offers and a corrupt record": {
		isNew: true, prefix: []string{shared}, calls: []call{{put, a, 0}, {put, a, of(1)}}, avoidB: of(2), faulty: of(a, b),
		budget: budget{campaigns: 1, damages: 1},
	},
	"offer, a lost vote and a read": {
		isNew: true, prefix: []string{shared}, calls: []call{{put, a, 0}, {get, c, 0}}, faulty: of(b), budget: budget{wipes: 1, exchanges: 2},
	},
	"offer and crashes": {
		isNew: true, prefix: []string{shared}, calls: []call{{create, a, 0}, {create, c, 0}}, lazy: of(a, b), faulty: of(a, b),
		budget: budget{campaigns: 1, crashes: 1},
	},
	"offer and forgetting": {
		isNew: true, prefix: []string{shared}, calls: []call{{create, a, 0}, {del, b, 0}}, closers: of(b), reapers: of(b),
		budget: budget{campaigns: 1, closings: 1, exchanges: unlimited},
	},
	"forgetting and a corrupt record": {
		calls: []call{{del, a, 0}}, faulty: of(a, b, c), closers: of(b), reapers: of(c), budget: budget{closings: 1, damages: 1, exchanges: unlimited, slows: 1},
	},
}
