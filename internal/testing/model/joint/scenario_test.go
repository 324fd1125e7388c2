package joint_test

// The writes of the scenarios. Plain writes are of the first key, unless their name says otherwise.
var (
	bothAtA  = jointWrite{slot: slotA, keys: bothKeys}
	firstAtA = jointWrite{slot: slotA, keys: firstKey}
	firstAtC = jointWrite{slot: slotC, keys: firstKey}

	twoKeys     = []jointWrite{bothAtA}
	oneKey      = []jointWrite{firstAtA}
	deleteOne   = []jointWrite{{keys: bothKeys, deletes: firstKey}}
	rivalsOfOne = []jointWrite{firstAtA, firstAtC}

	putAtA       = plainWrite{slot: slotA, content: value}
	putAtB       = plainWrite{slot: slotB, content: value}
	putAtC       = plainWrite{slot: slotC, content: value}
	putSecondAtC = plainWrite{key: 1, slot: slotC, content: value}
	deleteAtB    = plainWrite{slot: slotB, content: deleted}
	lockAtB      = plainWrite{slot: slotB, content: intent}
)

func plains(all ...plainWrite) []plainWrite { return all }

// small has the scenarios that always run. Each has fewer than 50,000 states.
var small = map[string]scenario{
	"executors":                             {joints: twoKeys, hasExecutors: true},
	"executors and a put":                   {joints: twoKeys, plains: plains(putAtB), hasExecutors: true},
	"executors and a put of the second key": {joints: twoKeys, plains: plains(putSecondAtC), hasExecutors: true},
	"a put at the leader":                   {joints: twoKeys, plains: plains(putAtA), first: ledKey},
	"a put at the other side":               {joints: twoKeys, plains: plains(putAtB)},
	"a put of each key":                     {joints: twoKeys, plains: plains(putAtB, putSecondAtC)},
	"a put at each side":                    {joints: oneKey, plains: plains(putAtB, putAtC)},
	"stale coordinator":                     {joints: twoKeys, first: missedByA, offers: 2},
	"stale acceptor":                        {joints: twoKeys, first: missedByB, offers: 2},
	"two writes":                            {joints: []jointWrite{bothAtA, bothAtA}, first: ledKey},
	"two coordinators":                      {joints: []jointWrite{bothAtA, firstAtC}},
	"two coordinators of one key":           {joints: rivalsOfOne},
	"copies of a put":                       {joints: oneKey, plains: plains(putAtB), hasExecutors: true, copies: 1},
	"crash of the coordinator":              {joints: twoKeys, hasExecutors: true, faulty: of(slotA), crashes: 1},
	"crash of an acceptor":                  {joints: twoKeys, hasExecutors: true, isPatient: true, faulty: of(slotB), crashes: 1},

	"second offer":                  {joints: twoKeys, offers: 2, hasExecutors: true},
	"second offer and a put":        {joints: twoKeys, plains: plains(putAtB), offers: 2},
	"second offer and copies":       {joints: twoKeys, offers: 2, copies: 2},
	"third offer":                   {joints: twoKeys, offers: 3},
	"third offer and a copy":        {joints: twoKeys, offers: 3, copies: 1},
	"third offer and a put":         {joints: oneKey, plains: plains(putAtB), offers: 3},
	"one owner down":                {joints: twoKeys, offers: 2, stoppers: threeSlots},
	"one owner down and executors":  {joints: twoKeys, hasExecutors: true, stoppers: threeSlots},
	"one owner down and a put":      {joints: twoKeys, plains: plains(putAtB), stoppers: threeSlots},
	"one owner down after its move": {joints: twoKeys, movers: of(slotB), moves: 1, stoppers: of(slotB)},

	"move":                                {joints: twoKeys, hasExecutors: true, movers: threeSlots, moves: 1},
	"moves and a second offer":            {joints: twoKeys, offers: 2, movers: of(slotB), moves: 2},
	"new disk and a second offer":         {joints: twoKeys, offers: 2, faulty: threeSlots, losses: 1},
	"new disk and a put":                  {joints: oneKey, plains: plains(putAtB), faulty: threeSlots, losses: 1},
	"new disk and a late copy of one key": {joints: oneKey, faulty: of(slotC), losses: 1, lateCopies: 1},
	"new disk and two writes":             {joints: []jointWrite{firstAtA, firstAtA}, first: ledKey, faulty: threeSlots, losses: 1},
	"two new disks in turn":               {joints: oneKey, offers: 2, faulty: threeSlots, losses: 2},
	"rebuild and a second offer":          {joints: twoKeys, offers: 2, faulty: threeSlots, loss: removed, losses: 1},
	"corrupt pending record":              {joints: twoKeys, faulty: of(slotA), loss: corruptJoint, losses: 1},
	"corrupt key and a second offer":      {joints: twoKeys, first: missedByB, offers: 2, faulty: threeSlots, loss: corruptKey, losses: 1},
	"two corrupt keys":                    {joints: oneKey, faulty: threeSlots, loss: corruptKey, losses: 2, hasDoubleFaults: true},
	"fourth slot":                         {joints: twoKeys, offers: 2, newSlots: 1},
	"fourth slot and a rebuild":           {joints: oneKey, offers: 2, newSlots: 1, faulty: threeSlots, loss: removed, losses: 1, losesLate: true},

	"condition":               {joints: []jointWrite{{keys: bothKeys, conditions: firstKey}}, plains: plains(putAtB)},
	"retry":                   {joints: []jointWrite{bothAtA, {keys: bothKeys, isRetry: true}}},
	"lock":                    {joints: twoKeys, plains: plains(lockAtB), offers: 2},
	"lock and finish":         {joints: oneKey, plains: plains(lockAtB, putAtB)},
	"new key":                 {joints: twoKeys, plains: plains(putAtB), first: newKey, offers: 2},
	"forgotten key and a put": {joints: oneKey, plains: plains(putAtC), first: forgottenKey, copies: 1},
	"vanished key":            {joints: twoKeys, first: vanishedKey},
	"joint deletion":          {joints: deleteOne, offers: 2, reaper: slotB, closings: 1},

	"backup and executors": {joints: twoKeys, hasExecutors: true, isPatient: true, hasBackup: true},
}

// large has the scenarios that the flag -short leaves out.
var large = map[string]scenario{
	"executors and a put of each key":    {joints: twoKeys, plains: plains(putAtB, putSecondAtC), hasExecutors: true},
	"executors and two writes":           {joints: []jointWrite{bothAtA, bothAtA}, first: ledKey, hasExecutors: true},
	"executors and two coordinators":     {joints: []jointWrite{bothAtA, firstAtC}, hasExecutors: true},
	"executors and copies":               {joints: twoKeys, hasExecutors: true, copies: 2},
	"copies and a put":                   {joints: twoKeys, plains: plains(putAtB), copies: 2},
	"two crashes":                        {joints: twoKeys, hasExecutors: true, faulty: threeSlots, crashes: 2},
	"a crash and a put":                  {joints: twoKeys, plains: plains(putAtB), hasExecutors: true, faulty: threeSlots, crashes: 1},
	"second offer and a crash":           {joints: twoKeys, offers: 2, hasExecutors: true, faulty: threeSlots, crashes: 1},
	"second offer, executors and a put":  {joints: twoKeys, plains: plains(putAtB), offers: 2, hasExecutors: true},
	"second offer and a put of each key": {joints: twoKeys, plains: plains(putAtB, putSecondAtC), offers: 2},
	"two coordinators and second offers": {joints: rivalsOfOne, offers: 2},

	"move and a put":                            {joints: twoKeys, plains: plains(putAtC), offers: 2, movers: threeSlots, moves: 1},
	"move and a crash":                          {joints: twoKeys, hasExecutors: true, movers: of(slotB), moves: 1, faulty: of(slotB), crashes: 1},
	"new disk":                                  {joints: twoKeys, hasExecutors: true, faulty: threeSlots, losses: 1},
	"new disk and a late copy":                  {joints: twoKeys, faulty: of(slotC), losses: 1, lateCopies: 1},
	"new disk and a move":                       {joints: twoKeys, offers: 2, faulty: of(slotC), losses: 1, movers: of(slotB), moves: 1},
	"new disk, a put and a second offer":        {joints: twoKeys, plains: plains(putAtB), offers: 2, faulty: threeSlots, losses: 1},
	"new disk, a late copy and a second offer":  {joints: oneKey, offers: 2, faulty: threeSlots, losses: 1, lateCopies: 1},
	"new disk and two coordinators":             {joints: rivalsOfOne, faulty: of(slotB), losses: 1},
	"two new disks at once":                     {joints: twoKeys, faulty: threeSlots, losses: 2, hasDoubleFaults: true},
	"rebuild":                                   {joints: twoKeys, hasExecutors: true, faulty: threeSlots, loss: removed, losses: 1},
	"rebuild and a put":                         {joints: twoKeys, plains: plains(putAtB), faulty: threeSlots, loss: removed, losses: 1},
	"corrupt joint record":                      {joints: twoKeys, hasExecutors: true, faulty: threeSlots, loss: corruptJoint, losses: 1},
	"corrupt joint record and a copy":           {joints: twoKeys, hasExecutors: true, faulty: of(slotB), loss: corruptJoint, losses: 1, copies: 1},
	"corrupt key":                               {joints: twoKeys, hasExecutors: true, faulty: threeSlots, loss: corruptKey, losses: 1},
	"corrupt key and a late copy":               {joints: twoKeys, faulty: threeSlots, loss: corruptKey, losses: 1, lateCopies: 1},
	"corrupt joint record and two coordinators": {joints: rivalsOfOne, faulty: of(slotB), loss: corruptJoint, losses: 1},
	"fourth slot between two holds":             {joints: twoKeys, hasExecutors: true, newSlots: 1, faulty: of(slotB), loss: removed, losses: 1, losesLate: true},
	"fourth slot and a put":                     {joints: twoKeys, plains: plains(putAtB), offers: 2, newSlots: 1},

	"retry at another owner":         {joints: []jointWrite{firstAtA, {slot: slotC, keys: firstKey, isRetry: true}}, offers: 2},
	"retry and a new disk":           {joints: []jointWrite{bothAtA, {keys: bothKeys, isRetry: true}}, faulty: of(slotA), losses: 1},
	"forgotten key":                  {joints: twoKeys, first: forgottenKey, offers: 2, copies: 1},
	"joint deletion and a crash":     {joints: deleteOne, hasExecutors: true, reaper: slotB, closings: 1, faulty: of(slotB), crashes: 1},
	"joint deletion and a new value": {joints: []jointWrite{{keys: firstKey, deletes: firstKey}, firstAtA}, reaper: slotA, closings: 1},
	"new key in a merged term":       {joints: oneKey, plains: plains(putAtC, deleteAtB), first: newKey, reaper: slotB, closings: 1},
	"forgotten key in a merged term": {joints: oneKey, plains: plains(putAtC), first: forgottenKey, offers: 2, reaper: slotB, closings: 1},
	"deletion or expiry":             {joints: twoKeys, plains: plains(deleteAtB), reaper: slotB, closings: 1},

	"backup":                    {joints: twoKeys, hasBackup: true},
	"backup and a second offer": {joints: twoKeys, offers: 2, hasBackup: true},
	"backup and a crash":        {joints: twoKeys, hasExecutors: true, isPatient: true, hasBackup: true, faulty: of(slotB), crashes: 1},
	"backup and a move":         {joints: twoKeys, hasBackup: true, movers: of(slotB), moves: 1},
	"backup and a new disk":     {joints: twoKeys, isPatient: true, hasBackup: true, faulty: of(slotA), losses: 1},
}
