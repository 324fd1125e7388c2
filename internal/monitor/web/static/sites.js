// The links to other sites, with a row for each bucket type and direction.
import { byId, html, render } from './dom.js';
import * as format from './format.js';
import { note, state, table } from './parts.js';
import { visible } from './stored.js';

const ROWS_MAX = 24; // a hub may have hundreds of islands; those that need attention come first

export function showSites({ health }) {
  const flows = (health.sites ?? []).flatMap(({ site, types = [] }) => types.flatMap((type) => flowsOf(site, type)));
  byId('sites').hidden = flows.length === 0;
  const shown = flows.toSorted((a, b) => Number(a.kind === 'well') - Number(b.kind === 'well')).slice(0, ROWS_MAX);
  render(byId('sites'),
    html('h2', {}, 'Other sites'),
    table(shown, {
      Writes: ({ name }) => name,
      State: ({ kind, words }) => state(kind, words),
      Lag: ({ lag = '0s' }) => (parseFloat(lag) < 60 ? format.latency : format.duration)(parseFloat(lag)),
      Backlog: ({ cellsBehind = 0, type }) => `${cellsBehind} of ${type.cells} cells`,
      Carried: ({ keys = 0, bytes }) => `${format.count(Number(keys), 'key')}, ${format.bytes(bytes)}`,
      'Last comparison': ({ comparedAt }) => (comparedAt ? format.time(Date.parse(comparedAt)) : 'none'),
    }, ({ name }) => name),
    ...[...new Set(shown.map(({ problem }) => problem).filter(Boolean))].map((problem) => note(visible(problem))),
    flows.length > ROWS_MAX && note(`and ${format.number(flows.length - ROWS_MAX)} more: "ringctl site status" shows all`));
}

function flowsOf(site, type) {
  return [['to', type.outgoing], ['from', type.incoming]].filter(([, flow]) => flow).map(([way, flow]) => {
    const error = type.error ?? flow.error;
    return { ...flow, ...stateOf(type, flow), type, name: `${type.bucketType} ${way} ${site}`, problem: error && `${site}: ${error}` };
  });
}

/** stateOf follows Flow.State of the Go package linkstatus. */
function stateOf({ cells, cellsConnected = 0, diverged }, { cellsFailing, cellsCopied = 0, firstCopy, keysDiffering, diverged: flowDiverged }) {
  if (diverged || (cellsFailing && flowDiverged)) return { kind: 'critical', words: 'stopped' };
  if (cellsConnected < cells) return { kind: 'warning', words: 'down' };
  if (cellsFailing) return { kind: 'warning', words: 'failing' };
  if (!firstCopy && cellsCopied === cells && Number(keysDiffering)) return { kind: 'warning', words: `following, keys differ: ${keysDiffering}` };
  if (!firstCopy && cellsCopied === cells) return { kind: 'well', words: 'following' };
  return { kind: 'unknown', words: `${firstCopy ? 'first copy' : 'catching up'}, ${Math.floor((100 * cellsCopied) / cells)}%` };
}
