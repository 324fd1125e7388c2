// The recent events of all members, the newest first.
import { byId, fieldById, html, render } from './dom.js';
import * as format from './format.js';
import { note, problem, state, table, unanswered } from './parts.js';
import { call } from './rpc.js';
import { storedText, visible } from './stored.js';

const EVENTS_MAX = 200;
const LEVELS = { LEVEL_WARNING: ['warning', 'warning'], LEVEL_ERROR: ['critical', 'error'] };
const COLUMNS = {
  Time: (event) => format.time(event.unixMs),
  Member: (event) => event.member,
  Level: (event) => state(...(LEVELS[event.level] ?? ['unknown', 'info'])),
  Event: ({ text, kind, fields = [] }) => [
    html('div', { class: 'long' }, visible(text)),
    html('small', {}, storedText([kind, ...fields.map(({ name, value = '' }) => `${name}=${value}`)].join('  '))),
  ],
};

let denied = false;
let serial = 0;
let log = {};

export async function refreshEvents() {
  if (denied) return;
  const level = fieldById('events-level').value;
  if (level !== log.level) log = { level, events: [], missed: new Set() };
  try {
    const response = await call('Monitor/Events', { level, limit: EVENTS_MAX, cursors: log.cursors });
    append(response);
    render(byId('events-list'),
      unanswered(response.unanswered),
      log.missed.size > 0 && note(`Some events of ${[...log.missed].join(', ')} are missing, after a restart or too many events.`),
      log.events.length > 0 ? table(log.events, COLUMNS, (event) => event.serial) : note('No events.'));
  } catch (error) {
    denied = error.status === 403;
    render(byId('events-list'), problem(error), log.events.length > 0 && table(log.events, COLUMNS, (event) => event.serial));
  }
}

function append({ events = [], cursors, missed = [] }) {
  const added = events.map((event) => ({ ...event, serial: serial++ })).reverse();
  log.events = [...added, ...log.events].sort((a, b) => b.unixMs - a.unixMs).slice(0, EVENTS_MAX);
  log.cursors = { ...log.cursors, ...cursors };
  for (const member of missed) log.missed.add(member);
}
