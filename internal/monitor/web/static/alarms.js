// The alarms that are raised.
import { byId, html, render } from './dom.js';
import * as format from './format.js';
import { facts, prose, severity } from './parts.js';
import { runbookEntry } from './runbook.js';

export function showAlarms({ health: { alarms = [] } }) {
  byId('alarms').hidden = alarms.length === 0;
  render(byId('alarms'), html('h2', {}, 'Alarms'), alarms.map(describe));
}

const describe = (alarm) =>
  html('article', { class: 'entry', 'data-key': `${alarm.name} ${alarm.member}` },
    html('div', { class: 'heading' },
      html('b', {}, severity(alarm.severity), ` ${alarm.name}: ${alarm.member ?? 'the cluster'}`),
      html('span', { class: 'muted' },
        `for ${format.duration(alarm.raisedSeconds)}, seen by ${alarm.seenBy?.join(', ')}`,
        alarm.clearing && '; the cause is gone, and the alarm is clearing')),
    facts([['Measured', prose(alarm.detail)], ['Do first', prose(alarm.action)]]),
    runbookEntry(alarm.name));
