// The summary at the top of every view, and in the title.
import { byId, html, render } from './dom.js';
import * as format from './format.js';
import { note, pageLink, prose, state } from './parts.js';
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
    error && otherPages(cluster),
    current && cluster.health.backups && note(describeBackups(cluster.health.backups)),
    current && remarks(cluster)));
}

const PAGES_MAX = 12; // enough to find a member that answers

/** otherPages links to the pages of other members, those first that have answered last time. */
function otherPages({ members, status }) {
  const others = members.filter(({ name, state }) => name !== status.self.name && state !== 'gone');
  const likeliest = others.toSorted((a, b) => Number(!a.report) - Number(!b.report)).slice(0, PAGES_MAX);
  return html('p', { class: 'controls' }, likeliest.map((member) => pageLink(member, member.name)));
}

function summarize(cluster, error, paused) {
  const { health, status, updatedAt } = cluster;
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
  const warnings = warningsOf(cluster).length;
  if (health.well && warnings > 0) return { kind: 'warning', headline: `No alarm, but ${format.count(warnings, 'warning')}` };
  return { kind: health.well ? 'well' : 'warning', headline };
}

function figures({ members, status, moves }) {
  const reports = members.flatMap(({ report }) => report ?? []);
  const expected = members.filter(({ state }) => state !== 'gone');
  const figure = (label, value) => html('div', {}, html('small', {}, label), html('b', {}, value));
  return html('div', { class: 'figures' },
    figure('Answering', `${reports.length} of ${members.length}`),
    figure('Reads', total(expected, 'readsPerSecond', format.rate)),
    figure('Writes', total(expected, 'writesPerSecond', format.rate)),
    figure('Data', totalData(expected, format.bytes)),
    figure('Moves', format.number(moves.length)),
    figure('Seen from', status.self.name));
}

const WARNINGS_MAX = 10; // each member of a large cluster may have one

function remarks(cluster) {
  const { staged = [], stagedReplicas } = cluster.status;
  const warnings = warningsOf(cluster);
  const lines = warnings.slice(0, WARNINGS_MAX);
  if (warnings.length > WARNINGS_MAX) lines.push(`and ${warnings.length - WARNINGS_MAX} more: \`ringctl status --all\` shows all`);
  const changes = [...staged.map(describeChange), ...(stagedReplicas ? [`${stagedReplicas} replicas`] : [])];
  if (changes.length > 0) lines.push(`Staged: ${changes.join('; ')}. \`ringctl plan\` shows what a commit would do.`);
  return lines.length > 0 && html('ul', {}, lines.map((line) => html('li', {}, prose(line))));
}

/** warningsOf returns the members' warnings, and those that ringctl adds for scheduled backups. */
function warningsOf({ warnings, health }) {
  const { every = '0s', error, pruneError } = health.backups ?? {};
  const ofBackups = [error && `the last backup has failed: ${error}`, pruneError && `old backups could not be removed: ${pruneError}`];
  return [...warnings, ...(Number.parseFloat(every) > 0 ? ofBackups.filter(Boolean) : [])];
}

/** describeBackups follows printBackups of ringctl. */
function describeBackups({ last, ageSeconds, every = '0s', runner }) {
  const seconds = Number.parseFloat(every);
  return [
    last ? `Backup number ${last.number} (${last.kind}, ${format.bytes(last.sizeBytes)}) began ${format.duration(ageSeconds)} ago` : 'No backup yet',
    last?.place && [', to ', visible(last.place)],
    seconds > 0 ? `; one every ${format.duration(seconds)}` : '; backup_every is 0, so none is scheduled',
    runner && `; ${runner} is making one`,
  ];
}

function describeChange({ member, action, weight, zone }) {
  const parts = [action?.toLowerCase(), member, weight !== undefined && `with weight ${weight}`, zone !== undefined && `in zone "${zone}"`];
  return parts.filter(Boolean).join(' ');
}
