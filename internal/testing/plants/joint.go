package plants

// halfJoint matches the violations of a joint write that has taken effect in part, twice, or against its answer.
var halfJoint = append([]string{"names two states"}, unserializable...)

// The plants in this file break joint writes (package replica/joint).
var joint = []Plant{
	{
		Name:    "joint-base-not-checked",
		Mistake: "an owner accepts a joint write although it has a later state than the coordinator has built on, so that state is lost",
		Edits: []Edit{{
			File: "replica/register/joint.go",
			Old:  "&& latest <= base &&",
			New:  "&& latest <= max(base, offered) &&",
		}},
		Simulated: &Simulated{Joints: true, Seed: 7, Violations: halfJoint},
	},
	{
		Name:    "joint-without-decided-record",
		Mistake: "an owner stores the keys of a joint write without a record, so a crash between two executors keeps only some",
		Edits: []Edit{{
			File: "vnode/joint.go",
			Old:  "x.batch.Set(storage.JointKey(j.id), encodeJoint(remaining))",
			New:  "x.batch.Delete(storage.JointKey(remaining.ID))",
		}},
		Simulated: &Simulated{Joints: true, Seed: 25, Violations: halfJoint},
	},
	{
		Name:    "joint-recovery-asks-one-owner",
		Mistake: "a recovery aborts when one owner has not accepted, although the other may have",
		Edits: []Edit{{
			File: "replica/joint/recovery.go",
			Old:  "r.count(1, answered) > 0 && r.count(2, answered) > 0 && r.isEachKeyAnswered()",
			New:  "r.isEachKeyAnswered()",
		}},
		Simulated: &Simulated{Joints: true, Seed: 644, Violations: halfJoint},
	},
	{
		Name:    "joint-marks-not-inherited",
		Mistake: "a plain write drops the marks of joint writes, so a recovery takes an accepted one for aborted",
		Edits: []Edit{{
			File: "replica/register/write.go",
			Old:  "	state := next.State\n",
			New:  "	state := next.State\n	clear(state.Marks[:])\n",
		}},
		Simulated: &Simulated{Joints: true, Seed: 31, Violations: halfJoint},
	},
	{
		Name:    "joint-read-not-confirmed",
		Mistake: "a coordinator answers a transaction that only reads although the other owner has later states",
		Edits: []Edit{{
			File: "quorum/joint_write.go",
			Old:  "ballot == 0 || ballot > w.unchanged[key].Base",
			New:  "ballot == 0",
		}},
		Simulated: &Simulated{Joints: true, Seed: 253, Violations: halfJoint},
	},
	{
		Name:    "joint-keys-served-while-held",
		Mistake: "an owner serves a key that a joint write holds, so a plain write and the transaction both build on one state",
		Edits: []Edit{{
			File: "vnode/holds.go",
			Old:  "return x.holds.of(env.Partition, k, isAnyHold)",
			New:  "return x.holds.of(env.Partition, k, func(*hold) bool { return false })",
		}},
		Simulated: &Simulated{Joints: true, Seed: 2, Violations: halfJoint},
	},
}
