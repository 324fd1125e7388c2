// The address of a place in the page, such as #data?type=default&bucket=carts&key=alice.
import { html } from './dom.js';
import { percentDecode, percentEncode } from './stored.js';

const NAMES = ['bucket', 'key', 'prefix']; // the fields that may have any bytes

/**
 * A place is a view, and the fields that say what it shows. The fields in NAMES are in base64, and the others are text.
 * @typedef {Record<string, string | undefined>} Place
 */

/**
 * here returns the place that the browser's address names.
 * @returns {Place}
 */
export function here() {
  const [view, query = ''] = location.hash.slice(1).split(/\?(.*)/s);
  const fields = Object.fromEntries(new URLSearchParams(query));
  for (const [, field, encoded] of query.matchAll(/([^&=]+)=?([^&]*)/g)) {
    if (NAMES.includes(field)) fields[field] = percentDecode(encoded);
  }
  return { ...fields, view };
}

/**
 * href returns the address of a place. It leaves out the fields that are undefined.
 * @param {Place} place
 */
export function href({ view, ...fields }) {
  const query = Object.entries(fields).filter(([, value]) => value !== undefined).map(([field, value]) =>
    (NAMES.includes(field) ? `${field}=${percentEncode(value)}` : new URLSearchParams({ [field]: value })));
  return query.length > 0 ? `#${view}?${query.join('&')}` : `#${view}`;
}

export const link = (place, ...words) => html('a', { href: href(place) }, words);

/**
 * go opens a place, even if the page is there already.
 * @param {Place} place
 */
export function go(place) {
  if (href(place) !== location.hash) history.pushState(null, '', href(place));
  dispatchEvent(new Event('hashchange'));
}

/**
 * reveal gives an element the focus, and scrolls to it unless it begins in the upper half of the window.
 * @param {HTMLElement} element
 */
export function reveal(element) {
  element.focus({ preventScroll: true });
  const { top } = element.getBoundingClientRect();
  if (top < 0 || top > innerHeight / 2) element.scrollIntoView();
}
