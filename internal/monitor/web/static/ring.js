// The picture of the ring, its legend, and the owners of the chosen partition.
import { href, reveal } from './address.js';
import { markPath, outlinePath, partitionAt, slotPath, slotWidth, stride } from './arcs.js';
import { zoneOf } from './cluster.js';
import { Copies } from './copies.js';
import { byId, closest, fieldById, html, render, svg } from './dom.js';
import * as format from './format.js';
import { colour, note, problem, prose, state, swatch, table } from './parts.js';
import { atLeast } from './totals.js';

// The marks, from the innermost track on. Each name is a field of Copies and a class in style.css.
const MARKS = [
  { name: 'missing', label: '■ copy missing', shape: 'm-3 -3h6v6h-6z' },
  { name: 'hints', label: '▲ hints', shape: 'm0 -4l4 7h-8z' },
  { name: 'moving', label: '◆ moving', shape: 'm0 -4l4 4l-4 4l-4 -4z' },
];

export class RingView {
  #cluster;
  #highlighted = null;
  #drawn = {};
  #partition = '0'; // as in the address, so it may be no partition
  #isToBeRevealed = false;

  constructor(cluster) {
    this.#cluster = cluster;
    byId('ring-partition').addEventListener('input', () => {
      const { value } = fieldById('ring-partition');
      if (value) this.#choose(value);
    });
    byId('ring-colour').addEventListener('change', () => this.#highlight(null));
    byId('ring-legend').addEventListener('click', (event) => {
      const name = closest(event, 'button')?.getAttribute('value');
      if (name) this.#highlight(name === this.#highlighted ? null : name);
    });
    byId('ring').addEventListener('click', ({ clientX, clientY }) => {
      if (!cluster.ring) return;
      const { x, y, width, height } = byId('ring').getBoundingClientRect();
      fieldById('ring-partition').value = String(partitionAt(cluster.ring, clientX - x - width / 2, clientY - y - height / 2));
      this.#choose(fieldById('ring-partition').value);
    });
  }

  /** open chooses the partition of an address. The next call of show moves to its owners. */
  open({ partition }) {
    this.#partition = partition ?? '0';
    this.#isToBeRevealed = partition !== undefined;
    fieldById('ring-partition').value = this.#partition;
  }

  /** #choose replaces the address, so that Back need not undo each typed digit. */
  #choose(partition) {
    this.#partition = partition;
    history.replaceState(null, '', href({ view: 'overview', partition }));
    if (this.#cluster.status) this.show();
  }

  show() {
    const { ring } = this.#cluster;
    if (!ring) {
      render(byId('ring-owners'), note(prose('The partitions have no owners yet. `ringctl commit` assigns them.')));
      return;
    }
    if (!this.#drawn.ring && this.#cluster.isLarge) fieldById('ring-colour').value = 'zone';
    fieldById('ring-partition').max = String(ring.partitions - 1);
    const chosen = Number(this.#partition);
    const exists = /^\d+$/.test(this.#partition) && chosen < ring.partitions;
    const copies = new Copies(this.#cluster);
    const groups = this.#groups();
    this.#showSlots(ring, groups);
    this.#showLegend(groups, copies);
    showMarks(ring, copies, exists && outlinePath(ring, chosen));
    if (exists) showOwners(ring, copies, chosen);
    else render(byId('ring-owners'), problem({ message: `There is no partition ${this.#partition}: use 0 to ${ring.partitions - 1}.` }));
    if (this.#isToBeRevealed) reveal(byId('ring-owners'));
    this.#isToBeRevealed = false;
  }

  #highlight(name) {
    this.#highlighted = name;
    this.show();
  }

  /** #groups returns what has a colour of its own: each member, or each zone. */
  #groups() {
    const byZone = fieldById('ring-colour').value === 'zone';
    const grouped = Map.groupBy(this.#cluster.members, (member) => (byZone ? zoneOf(member) : member.name));
    return [...grouped].map(([name, members], i) => ({ name, colour: colour(i), members: members.map((member) => member.name) }));
  }

  /** #showSlots draws one path for each group. It draws only after a change. */
  #showSlots(ring, groups) {
    const look = JSON.stringify([groups, this.#highlighted]);
    if (ring === this.#drawn.ring && look === this.#drawn.look) return;
    this.#drawn = { ring, look };

    const paths = new Map(ring.members.map(({ name }) => [name, []]));
    for (const { id = 0, owners = [] } of ring.rows.filter((_, i) => i % stride(ring) === 0)) {
      for (const [slot, owner] of owners.entries()) paths.get(ring.members[owner]?.name)?.push(slotPath(ring, id, slot));
    }
    const highlights = groups.some(({ name }) => name === this.#highlighted);
    render(byId('ring-slots'), groups.map((group) => svg('path', {
      d: group.members.flatMap((name) => paths.get(name) ?? []).join(''),
      stroke: group.colour,
      'stroke-width': slotWidth(ring) - 2,
      class: highlights && group.name !== this.#highlighted && 'dimmed',
    })));
  }

  #showLegend(groups, copies) {
    const button = (group) =>
      html('button', { value: group.name, 'data-key': group.name, title: 'Highlight its slots', 'aria-pressed': `${group.name === this.#highlighted}` },
        swatch(group.colour), group.name);
    const count = (name) => atLeast(name === 'hints' && copies.hintsIncomplete, format.number(copies[name].size));
    const mark = ({ name, label }) => html('span', { class: copies[name].size > 0 ? name : 'muted' }, `${label}: ${count(name)}`);
    render(byId('ring-legend'), html('div', { class: 'legend' }, groups.map(button)), html('div', { class: 'legend' }, MARKS.map(mark)));
  }
}

function showMarks(ring, copies, outline) {
  render(byId('ring-marks'),
    MARKS.map(({ name, shape }, track) => svg('path', { class: `mark ${name}`, d: markPath(ring, copies[name], track, shape) })),
    svg('path', { class: 'chosen', d: outline }),
    svg('text', { class: 'count', y: -8 }, format.number(ring.partitions)),
    svg('text', { y: 12 }, 'partitions'),
    svg('text', { y: 30 }, 'slot 0 outermost'),
    stride(ring) > 1 && svg('text', { y: 46 }, `1 in ${stride(ring)} drawn`));
}

function showOwners(ring, copies, partition) {
  const slots = (ring.rows[partition].owners ?? []).map((owner, slot) => ({ slot, ...ring.members[owner] }));
  const keepers = copies.hintKeepers(partition);
  const condition = ({ slot, name }) => {
    const missing = copies.whyMissing(partition, slot, name);
    const move = copies.move(partition, slot);
    return [missing ? state('critical', missing) : state('well', 'present'), move && html('small', {}, `moving to ${move.to}`)];
  };
  render(byId('ring-owners'),
    table(slots, {
      [`Partition ${partition}`]: ({ slot }) => `slot ${slot}`,
      Owner: ({ name, zone }) => [name, zone && html('span', { class: 'muted' }, ` in ${zone}`)],
      Copy: condition,
    }),
    keepers.length > 0 && note(`Hints wait at ${format.names(keepers)}.`));
}
