/** Copies tells which partitions lack a copy, have hints or are moving. */
export class Copies {
  #members;
  #moves;

  constructor({ ring, members, moves }) {
    const sets = (report) => ({ hinted: new Set(report?.hinted), incomplete: new Set(report?.incomplete) });
    this.#members = new Map(members.map((member) => [member.name, { ...member, ...sets(member.report) }]));
    this.#moves = Map.groupBy(moves, (move) => move.partition ?? 0);
    this.moving = new Set(this.#moves.keys());
    this.hints = new Set(members.flatMap(({ report }) => report?.hinted ?? []));
    this.hintsIncomplete = members.some(({ report, role, state }) => !report && role !== 'gateway' && state !== 'gone');
    this.missing = new Set();
    for (const { id = 0, owners = [] } of ring.rows) {
      const isShort = owners.length > 0 && owners.length < ring.replicas;
      if (isShort || owners.some((owner, slot) => this.whyMissing(id, slot, ring.members[owner]?.name))) this.missing.add(id);
    }
  }

  /** move returns the move of a slot, if it has one. */
  move(partition, slot) {
    return this.#moves.get(partition)?.find((move) => (move.slot ?? 0) === slot);
  }

  /** whyMissing says why the copy in a slot can't be read. It returns null if the copy is there. */
  whyMissing(partition, slot, owner) {
    const member = this.#members.get(owner);
    if (this.move(partition, slot)?.rebuild) return 'being rebuilt';
    if (!member?.report) return 'unreachable';
    return member.incomplete.has(partition) ? 'incomplete' : null;
  }

  hintKeepers(partition) {
    return [...this.#members.values()].filter(({ hinted }) => hinted.has(partition)).map(({ name }) => name);
  }
}
