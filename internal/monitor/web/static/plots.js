// The plots of the members' history, with a line for each member.
import { SMALL_MAX } from './cluster.js';
import { byId, html, render, svg } from './dom.js';
import * as format from './format.js';
import { facts, swatch } from './parts.js';

// Each plot shows the sum of some fields of a Point. Its axis reaches at least to the unit's least.
const RATE = { label: format.rate, least: 1 };
const TIME = { label: format.latency, least: 0.001 };
const SIZE = { label: format.bytes, least: 1000 };
/** @type {[title: string, unit: {label: Function, least: number, binary?: boolean}, ...fields: string[]][]} */
const PLOTS = [
  ['Reads', RATE, 'readsPerSecond'],
  ['Writes', RATE, 'writesPerSecond'],
  ['Failed or refused', RATE, 'failedPerSecond', 'refusedPerSecond'],
  ['Read latency, p99', TIME, 'readP99Seconds'],
  ['Write latency, p99', TIME, 'writeP99Seconds'],
  ['Disk commit time', TIME, 'commitSeconds'],
  ['Processor, in cores', { label: format.number, least: 0.1 }, 'coresUsed'],
  ['Memory', { label: format.memory, least: 2 ** 21, binary: true }, 'memoryBytes'],
  ['Free disk space', SIZE, 'diskFreeBytes'],
  ['Data', SIZE, 'dataBytes'],
  ['Hints', SIZE, 'hintBytes'],
  ['Moved per second', SIZE, 'movedBytesPerSecond'],
];

const WIDTH = 250;
const [LEFT, RIGHT, TOP, BOTTOM] = [52, 248, 8, 94];
const SPANS_MINUTES = [1, 3, 6, 15]; // the plots of a young cluster cover less time
const HIGHEST_SHOWN = 8;
const GAP_MS = 3000; // a line breaks where no point covers this much time

let shown; // what the plots were last drawn from: members, now and spanMs
let pointer = null; // the title of the plot under the pointer, and the pointer's x in that plot

export function startPlots() {
  const follow = ({ target, clientX }) => {
    const figure = target.closest('figure');
    const box = figure?.getBoundingClientRect();
    movePointer(figure && { title: figure.dataset.key, x: Math.min(Math.max(((clientX - box.left) / box.width) * WIDTH, LEFT), RIGHT) });
  };
  byId('plots').addEventListener('pointermove', follow);
  document.addEventListener('pointerdown', follow); // after a tap, the values stay until the next one
  byId('plots').addEventListener('pointerleave', ({ pointerType }) => pointerType === 'touch' || movePointer(null));
}

/** movePointer draws only the plots that the pointer has left or is in. */
function movePointer(to) {
  const titles = [pointer?.title, to?.title];
  pointer = to;
  for (const [i, definition] of PLOTS.entries()) {
    if (titles.includes(definition[0])) render(byId('plots').children[i], plot(definition, shown));
  }
}

export function showPlots({ members, colours, updatedAt }) {
  const oldest = Math.min(updatedAt, ...members.map(({ history }) => history[0]?.at ?? updatedAt));
  const minutes = SPANS_MINUTES.find((span) => span * 60_000 >= updatedAt - oldest) ?? SPANS_MINUTES.at(-1);
  render(byId('plot-span'), minutes === 1 ? 'Last minute' : `Last ${minutes} minutes`);
  render(byId('plot-legend'), [...colours].map(([name, colour]) => html('span', {}, swatch(colour), name)));
  shown = { members, now: updatedAt, spanMs: minutes * 60_000 };
  render(byId('plots'), PLOTS.map((definition) => html('figure', { 'data-key': definition[0] }, plot(definition, shown))));
}

function plot([title, unit, ...fields], { members, now, spanMs }) {
  const value = (point) => fields.reduce((sum, field) => sum + (point[field] ?? 0), 0);
  const highest = Math.max(0, ...members.map(({ history }) => Math.max(0, ...history.map(value))));
  const limit = roundUp(Math.max(highest, unit.least), unit.binary);
  const x = (at) => (RIGHT - ((now - at) / spanMs) * (RIGHT - LEFT)).toFixed(1);
  const y = (amount) => (BOTTOM - (amount / limit) * (BOTTOM - TOP)).toFixed(1);
  const line = (history) => history.map((point, i) => {
    const continues = i > 0 && point.at - point.seconds * 1000 - history[i - 1].at < GAP_MS;
    return `${continues ? 'L' : 'M'}${x(point.at)} ${y(value(point))}${continues ? '' : 'h0'}`; // h0 draws a lone point
  }).join('');
  const pointed = pointer?.title === title && pointsAt(members, now - ((RIGHT - pointer.x) / (RIGHT - LEFT)) * spanMs, value);

  return [
    html('figcaption', {}, title),
    svg('svg', { class: 'plot', viewBox: `0 0 ${WIDTH} 112`, role: 'img', 'aria-label': `${title}: at most ${unit.label(highest)}` },
      [0, limit / 2, limit].map((amount) => [
        svg('line', { x1: LEFT, x2: RIGHT, y1: y(amount), y2: y(amount) }),
        svg('text', { x: LEFT - 4, y: y(amount), dy: 3, 'text-anchor': 'end' }, amount === 0 ? '0' : unit.label(amount)),
      ]),
      [3, 2, 1].map((thirds) => (spanMs * thirds) / 3).map((age) =>
        svg('text', { x: x(now - age), y: 108, 'text-anchor': 'middle' }, `−${format.duration(age / 1000)}`)),
      svg('text', { x: RIGHT, y: 108, 'text-anchor': 'end' }, 'now'),
      members.map(({ colour, history }) => svg('path', { d: line(history), stroke: colour })),
      pointed && [
        svg('line', { class: 'pointer', x1: pointer.x, x2: pointer.x, y1: TOP, y2: BOTTOM }),
        pointed.rows.map(({ colour, point }) => point && svg('circle', { cx: x(point.at), cy: y(value(point)), r: 2.5, fill: colour })),
      ]),
    pointed && html('div', { class: 'readout', role: 'tooltip' },
      html('small', {}, format.time(pointed.at), pointed.rows.length < members.length && `, the highest ${pointed.rows.length}`),
      facts(pointed.rows.map(({ name, colour, point }) => [[swatch(colour), name], point ? unit.label(value(point)) : 'no data']))),
  ];
}

/** pointsAt finds each member's nearest point to a time. A member has none where its line is broken. Of many, it keeps the highest. */
function pointsAt(members, at, value) {
  const distance = (point) => Math.abs(point.at - at);
  const nearest = (history) => history.filter((point) => distance(point) < point.seconds * 1000 + GAP_MS).sort((a, b) => distance(a) - distance(b))[0];
  const rows = members.map(({ name, colour, history }) => ({ name, colour, point: nearest(history) }));
  if (rows.length <= SMALL_MAX) return { at, rows };
  return { at, rows: rows.filter(({ point }) => point).sort((a, b) => value(b.point) - value(a.point)).slice(0, HIGHEST_SHOWN) };
}

/** roundUp returns a round number for the top of an axis. */
function roundUp(value, binary) {
  if (binary) return 2 ** Math.ceil(Math.log2(value));
  const power = 10 ** Math.floor(Math.log10(value));
  return power * [1, 2, 4, 6, 10].find((factor) => factor * power >= value);
}
