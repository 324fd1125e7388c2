// The moves that are not finished.
import { byId, html, render } from './dom.js';
import * as format from './format.js';
import { note, table } from './parts.js';

const ROWS_MAX = 5; // a join may have thousands of moves, and most of them only wait

export function showMoves({ status, members, moves }) {
  byId('moves').hidden = moves.length === 0;
  const { done = 0, total = 0 } = status.moves ?? {};
  const place = ({ partition = 0, slot = 0 }) => `${partition}, slot ${slot}`;
  const running = new Map(members.flatMap(({ report }) => report?.moving ?? []).map((progress) => [place(progress), progress]));
  const runningFirst = moves.toSorted((a, b) => Number(running.has(place(b))) - Number(running.has(place(a))));
  const isSilent = (member) => members.some(({ name, report }) => name === member && !report);
  const arrived = (move) => {
    const progress = running.get(place(move));
    if (progress) return `${format.count(Number(progress.objects ?? 0), 'object')}, ${format.bytes(progress.bytes)}`;
    return isSilent(move.rebuild ? move.to : move.from) ? 'unknown' : 'waiting';
  };

  render(byId('moves'),
    html('div', { class: 'heading' }, html('h2', {}, 'Moves'), `${format.number(done)} of ${format.number(total)} done`),
    html('progress', { value: done, max: total, 'aria-label': 'Finished moves' }),
    table(runningFirst.slice(0, ROWS_MAX), {
      Partition: place,
      Move: describe,
      Arrived: arrived,
    }, ({ number }) => number),
    moves.length > ROWS_MAX && note(`and ${format.number(moves.length - ROWS_MAX)} more`));
}

function describe({ from, to, rebuild, adds }) {
  if (adds) return rebuild ? `${to} catches up` : `${from} → ${to} (new slot)`;
  return `${from} → ${to}${rebuild ? ' (rebuild)' : ''}`;
}
