// The summary at the top of every view, and in the title.
import { byId, html, render } from './dom.js';
import * as format from './format.js';
import { note, prose, state } from './parts.js';
import { visible } from './stored.js';
import { total, totalData } from './totals.js';

/** showHealth shows the summary. error is that of the last refresh, if it failed. */
export function showHealth(cluster, { error, paused }) {
  const { kind, headline, detail } = summarize(cluster, error, paused);
  const current = cluster.status && kind !== 'unknown' && !error;
  document.title = `${headline} · ringd`;
  document.body.classList.toggle('stale', Boolean(error));
  render(byId('health'), html('section', { class: `card banner ${kind}` },
    html('div', { class: 'heading' },
      html('div', { role: 'status' }, html('h2', {}, state(kind, headline))),
      current && figures(cluster)),
    detail && note(detail),
    current && remarks(cluster.status),
    current && backupProblems(cluster.health.backups)));
}

function summarize({ health, status, updatedAt }, error, paused) {
  const age = status ? `The overview is from ${format.time(updatedAt)}.` : '';
  if (error) {
    return {
      kind: 'critical',
      headline: `No answer from ${status?.self.name ?? 'this member'}`,
      detail: `${error.message} The cluster's health is unknown: try the page of another member. ${age}`,
    };
  }
  if (paused || document.hidden) return { kind: 'unknown', headline: 'Paused', detail: age };
  if (!health) return { kind: 'unknown', headline: 'Loading' };
  const critical = health.alarms?.some((alarm) => alarm.severity === 'SEVERITY_CRITICAL');
  const headline = health.summary.replace(/^./, (first) => first.toUpperCase());
  if (critical) return { kind: 'critical', headline };
  if (health.well && backupProblems(health.backups)) return { kind: 'warning', headline: 'No alarm, but a problem with backups' };
  return { kind: health.well ? 'well' : 'warning', headline };
}

function figures({ members, status, moves, health: { backups } }) {
  const reports = members.flatMap(({ report }) => report ?? []);
  const expected = members.filter(({ state }) => state !== 'gone');
  const figure = (label, value) => html('div', {}, html('small', {}, label), html('b', {}, value));
  return html('div', { class: 'figures' },
    figure('Answering', `${reports.length} of ${members.length}`),
    figure('Reads', total(expected, 'readsPerSecond', format.rate)),
    figure('Writes', total(expected, 'writesPerSecond', format.rate)),
    figure('Data', totalData(expected, format.bytes)),
    figure('Moves', format.number(moves.length)),
    backups && figure('Last backup', backups.last ? `${format.duration(backups.ageSeconds)} ago` : 'none yet'),
    figure('Seen from', status.self.name));
}

function remarks({ warnings = [], staged = [], stagedReplicas }) {
  const lines = [...warnings];
  const changes = [...staged.map(describeChange), ...(stagedReplicas ? [`${stagedReplicas} replicas`] : [])];
  if (changes.length > 0) lines.push(`Staged: ${changes.join('; ')}. \`ringctl plan\` shows what a commit would do.`);
  return lines.length > 0 && html('ul', {}, lines.map((line) => html('li', {}, prose(line))));
}

/** backupProblems follows backupWarnings of ringctl. */
function backupProblems({ every = '0s', error, pruneError } = {}) {
  const lines = [error && `The last backup has failed: ${error}`, pruneError && `Old backups could not be removed: ${pruneError}`].filter(Boolean);
  return parseFloat(every) > 0 && lines.length > 0 && html('ul', {}, lines.map((line) => html('li', {}, visible(line))));
}

function describeChange({ member, action, weight, zone }) {
  const parts = [action?.toLowerCase(), member, weight !== undefined && `with weight ${weight}`, zone !== undefined && `in zone "${zone}"`];
  return parts.filter(Boolean).join(' ');
}
