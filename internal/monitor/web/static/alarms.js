// The alarms that are raised.
import { byId, html, render } from './dom.js';
import * as format from './format.js';
import { facts, prose, severity } from './parts.js';
import { runbookEntry } from './runbook.js';

export function showAlarms({ health: { alarms = [] } }) {
  byId('alarms').hidden = alarms.length === 0;
  render(byId('alarms'), html('h2', {}, 'Alarms'), [...Map.groupBy(alarms, ({ name }) => name).values()].map(describeAlike));
}

const ALIKE_MAX = 3;

/** describeAlike shows the alarms of one kind. If they are many, it folds all but one away. */
function describeAlike(alike) {
  if (alike.length <= ALIKE_MAX) return alike.map(describe);
  const [first, ...others] = alike.toSorted((a, b) => Number(a.clearing ?? false) - Number(b.clearing ?? false));
  return [
    describe(first),
    html('details', { 'data-key': first.name },
      html('summary', {}, `${first.name} also at ${format.names(others.map(({ member }) => member))}`),
      others.map(describe)),
  ];
}

const describe = (alarm) =>
  html('article', { class: 'entry', 'data-key': `${alarm.name} ${alarm.member}` },
    html('div', { class: 'heading' },
      html('b', {}, severity(alarm.severity), ` ${alarm.name}: ${alarm.member ?? 'the cluster'}`),
      html('span', { class: 'muted' }, `for ${format.duration(alarm.raisedSeconds)}, seen by ${format.names(alarm.seenBy)}`)),
    alarm.clearing ? clearing(alarm) : advice(alarm),
    runbookEntry(alarm.name));

/** clearing folds the last measurement of an alarm away, because it no longer holds. */
const clearing = ({ detail }) => [
  html('p', {}, 'The cause is gone, and the alarm is clearing.'),
  html('details', { 'data-key': 'cause' }, html('summary', {}, 'What the cause was'), prose(detail)),
];

const advice = ({ detail, action, next }) => facts([
  ['Measured', prose(detail)],
  ['Do first', prose(action)],
  ['Next', next?.condition && prose(next.condition)],
  ['Run', next?.commands?.map(({ args }) => html('div', {}, html('code', { class: 'command' }, ['ringctl', ...args.map(shellWord)].join(' '))))],
]);

/** shellWord follows ShellWord of ringctl. */
const shellWord = (word) => (/^[\w./:=,+@%-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`);
