// The runbook: as a whole, and an entry at a time for the alarms.
import { byId, html, render } from './dom.js';
import { facts, problem, prose, severity } from './parts.js';
import { call } from './rpc.js';

let entries;

/** loadRunbook asks for the runbook, unless the page has it. */
export async function loadRunbook() {
  if (entries) return;
  try {
    ({ entries } = await call('Monitor/Runbook'));
    render(byId('runbook-entries'), entries.map((entry) => html('details', { class: 'entry' },
      html('summary', {}, html('b', {}, entry.name), ' ', severity(entry.severity), html('small', {}, prose(entry.meaning))),
      instructions(entry))));
  } catch (error) {
    render(byId('runbook-entries'), problem(error));
  }
}

/** runbookEntry shows the entry of an alarm, folded. */
export function runbookEntry(name) {
  const entry = entries?.find((candidate) => candidate.name === name);
  return entry && html('details', {}, html('summary', {}, `Runbook for ${name}`), instructions(entry, html('p', {}, prose(entry.meaning))));
}

const instructions = ({ raised, cleared, action, steps = [] }, introduction) =>
  html('div', { class: 'runbook' },
    introduction,
    facts([['Raised', prose(raised)], ['Cleared', prose(cleared)], ['Do first', prose(action)]]),
    html('ol', {}, steps.map(({ text, metric }) => html('li', {}, prose(text), metric && html('small', {}, `Metric: ${metric}`)))));
