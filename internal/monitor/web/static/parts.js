// The small parts that several views use.
import { html, svg } from './dom.js';
import { names } from './format.js';
import { visible } from './stored.js';

// The palette has no red, because red marks problems.
const PALETTE = ['#4380d8', '#2fae9b', '#e0a13c', '#9a72d6', '#86b342', '#d878ae', '#62bfe6', '#9c7f63'];

/** colour returns the colour of the member or zone with this index. */
export const colour = (index) => PALETTE[index] ?? `oklch(${55 + (index % 3) * 10}% 0.12 ${60 + ((index * 107) % 280)})`;

export const swatch = (fill) =>
  svg('svg', { class: 'swatch', width: 9, height: 9, 'aria-hidden': 'true' }, svg('rect', { width: 9, height: 9, rx: 2, fill }));

/** state shows words with the shape and colour of a kind: well, warning, critical or unknown. */
export const state = (kind, words) => html('span', { class: `state ${kind}` }, words);

export const severity = (name) => (name === 'SEVERITY_CRITICAL' ? state('critical', 'Critical') : state('warning', 'Warning'));

export const note = (...words) => html('p', { class: 'muted' }, words);

export const problem = (error) => html('p', { role: 'alert' }, state('critical', visible(error.message)));

/** pageLink returns a link to the present place on a member's page, unless the member serves none. */
export const pageLink = ({ httpAddress }, words) =>
  Boolean(httpAddress) && html('a', { href: `${location.protocol}//${httpAddress}/ui/${location.hash}` }, words);

export function unanswered(members = []) {
  const lines = members.length > 3
    ? [`${names(members.map(({ member }) => member))} did not answer`]
    : members.map(({ member, reason }) => `${member} did not answer: ${reason}`);
  return lines.map((line) => html('p', {}, state('warning', line)));
}

/** prose shows a sentence that has commands between backquotes. */
export const prose = (text = '') => text.split('`').map((part, i) => (i % 2 ? html('code', {}, part) : part));

/** facts shows pairs of a name and a value. It leaves out those without a value. */
export const facts = (pairs) =>
  html('dl', {}, pairs.filter(([, value]) => value).map(([name, value]) => [html('dt', {}, name), html('dd', {}, value)]));

/**
 * table shows rows.
 * @param {any[]} rows
 * @param {Record<string, (row: any) => unknown>} columns maps each heading to a function that returns a row's cell
 * @param {(row: any) => unknown} [keyOf] identifies a row whose position may change
 */
export function table(rows, columns, keyOf = () => null) {
  const headings = Object.keys(columns);
  return html('table', { class: headings.length > 3 && 'wide' },
    html('thead', {}, html('tr', {}, headings.map((heading) => html('th', { scope: 'col' }, heading)))),
    html('tbody', {}, rows.map((row) =>
      html('tr', { 'data-key': keyOf(row) }, headings.map((heading) => html('td', { 'data-label': heading }, columns[heading](row)))))));
}
