// Browses the stored data: bucket types, their buckets, keys by prefix or by an index, and values.
// Listings ask every partition, so this view reads only when a person asks for something.
import { go, here, href, link, reveal } from './address.js';
import { estimateSize, findKeys, listBuckets } from './api.js';
import { all, byId, formById, html, render } from './dom.js';
import * as format from './format.js';
import { KeyReader } from './key.js';
import { needsLogin } from './login.js';
import { Pager } from './pager.js';
import { note, problem, table } from './parts.js';
import { countRedisKeys, findRedisKeys, isDatabase, REDIS_TYPE } from './redis.js';
import { call } from './rpc.js';
import { fillNames, storedName, storedText, typedName } from './stored.js';

const buckets = new Pager(byId('data-buckets'));
const keys = new Pager(byId('data-keys'));
const reader = new KeyReader(byId('data-content'));
const bucketsForm = formById('data-buckets-search');
const keysForm = formById('data-search');

const SEARCH_FIELDS = ['index', 'match', 'prefix', 'equal', 'from', 'to'];

let types = [];
/** @type {import('./address.js').Place} */
let place = {};
/** listed has the address of each listing that is shown. A listing is read again only when its address changes. */
let listed = {};

// The places that lead to the present one.
const typePlace = () => ({ view: 'data', type: place.type, buckets: place.buckets });
const bucketPlace = () => ({ ...typePlace(), bucket: place.bucket });
/** @returns {import('./address.js').Place} */
const searchPlace = () => ({ ...place, key: undefined });

export function startDataView() {
  byId('data-reload').addEventListener('click', () => {
    listed = {};
    openDataView(here(), { isNewView: true });
  });
  bucketsForm.addEventListener('submit', (event) => {
    event.preventDefault();
    listed.buckets = undefined;
    go({ ...typePlace(), buckets: bucketsForm.elements.buckets.value || undefined });
  });
  keysForm.addEventListener('change', showFields);
  keysForm.addEventListener('submit', (event) => {
    event.preventDefault();
    listed.keys = undefined;
    const given = SEARCH_FIELDS.map((name) => keysForm.elements[name]).filter((field) => field.value && !field.parentElement.hidden);
    go({ ...bucketPlace(), ...Object.fromEntries(given.map(({ name, value }) => [name, name === 'prefix' ? typedName(keysForm, name) : value])) });
  });
}

/**
 * openDataView shows a place, and moves to the last thing that its address names.
 * @param {import('./address.js').Place} wanted
 */
export async function openDataView(wanted, { isNewView }) {
  const mine = { type: 'default', ...wanted };
  place = mine;
  // Back from another view to a key finds the page of the listing from which the key was opened.
  if (isNewView) listed = place.key === undefined ? {} : { keys: listed.keys };
  if (listed.buckets !== href(typePlace())) {
    buckets.close();
    byId('data-bucket').hidden = true;
    byId('data-value').hidden = true;
    listed.buckets = undefined;
    const loaded = await loadTypes();
    if (place !== mine || needsLogin()) return; // without a login, the HTTP API makes the browser ask for a password
    render(byId('data-types'), loaded);
    openBuckets();
  }
  const keyLeft = all('#data-keys [aria-current]')[0];
  byId('data-bucket').hidden = place.bucket === undefined;
  byId('data-value').hidden = place.bucket === undefined || place.key === undefined;
  buckets.show();
  if (place.bucket === undefined) {
    listed.keys = undefined;
    keys.close();
    if (wanted.type) reveal(byId('data-type'));
    return;
  }
  const isNewSearch = listed.keys !== href(searchPlace());
  if (isNewSearch) openKeys();
  else keys.show();
  if (place.key !== undefined) openKey();
  else if (keyLeft && !isNewSearch) reveal(keyLeft);
  else reveal(byId('data-bucket'));
}

/** leaveDataView stops the searches, which nobody would see. */
export function leaveDataView() {
  buckets.stop();
  keys.stop();
}

/** loadTypes returns the table of the bucket types, or says why there is none. */
async function loadTypes() {
  try {
    ({ bucketTypes: types = [] } = await call('Admin/ListBucketTypes'));
  } catch (error) {
    return problem(error);
  }
  return table(types, { Type: ({ name }) => choice({ view: 'data' }, 'type', name, name), Holds: describeType }, ({ name }) => name);
}

/** choice returns a link that adds a field to a place. */
const choice = (from, field, value, label) =>
  html('a', { class: 'choice', href: href({ ...from, [field]: value }), 'aria-current': place[field] === value && 'true' }, label);

const PURPOSES = new Map([
  [REDIS_TYPE, "Redis' keys, with a bucket for each database"],
  ['redis-pages', 'internal: the pages of large Redis keys'],
  ['feed-groups', 'internal: the positions of feed readers, and the results of requests with idempotency keys'],
  ['service-timers', 'internal: the timers of services'],
]);

// The data types whose names in ringctl are not those of the protocol.
const KIND_NAMES = { DATA_KIND_GROW_SET: 'gset', DATA_KIND_HYPER_LOG_LOG: 'hll' };

function describeType({ name, data, strict, lastWriteWins, separator, ordered, indexes }) {
  if (PURPOSES.has(name)) return PURPOSES.get(name);
  return [
    KIND_NAMES[data] ?? data?.replace('DATA_KIND_', '').toLowerCase() ?? 'values',
    strict && ', strict',
    lastWriteWins && ', last write wins',
    ordered && ', ordered',
    separator && [', separator ', storedText(separator)],
    indexes && [', indexed by ', storedText(indexes.join(', '))],
  ];
}

function openBuckets() {
  const from = typePlace();
  const { type: bucketType, buckets: sought = '' } = from;
  listed.buckets = href(from);
  render(byId('data-type-name'), 'Buckets of ', storedText(bucketType));
  bucketsForm.elements.buckets.value = sought;
  buckets.open({
    async read({ cursor }, signal) {
      const page = await listBuckets(bucketType, cursor, signal);
      const shown = page.items.filter(({ bucket }) => bucketType !== REDIS_TYPE || isDatabase(bucket));
      return { ...page, items: shown.filter(({ bucket }) => storedName(bucket).textContent.toLowerCase().includes(sought.toLowerCase())) };
    },
    show: (rows) => table(rows, {
      Bucket: ({ bucket }) => choice(from, 'bucket', bucket, storedName(bucket)),
      Size: describeSize,
    }, ({ bucket }) => bucket),
    empty: sought ? 'No bucket matches.' : 'This type has no bucket that you may list.',
    async complete(row, signal) {
      try {
        row.size ??= await (bucketType === REDIS_TYPE ? countRedisKeys(row.bucket, signal) : estimateSize({ bucketType, bucket: row.bucket }, signal));
      } catch (error) {
        if (!signal.aborted) row.error = error;
      }
    },
  });
}

function describeSize({ size, error }) {
  if (!size && error?.cause?.name === 'TimeoutError') return note('The count took too long. Use "ringctl count", or DBSIZE for Redis.');
  if (!size) return error ? problem(error) : note('Counting…');
  return [format.count(size.keys, 'key'), 'value_bytes' in size && `, ${format.bytes(size.value_bytes)}`, size.estimated && ' (estimated)'];
}

/** fillForm makes the form show the search of the address. */
function fillForm() {
  const indexes = types.find(({ name }) => name === place.type)?.indexes ?? [];
  render(keysForm.elements.index, html('option', { value: '' }, 'key'), indexes.map((index) => html('option', { value: index }, `index ${index}`)));
  keysForm.reset();
  for (const name of SEARCH_FIELDS) {
    if (place[name]) keysForm.elements[name].value = place[name];
  }
  fillNames(keysForm, { prefix: place.prefix });
  showFields();
}

/** showFields shows the fields of the chosen kind of search. */
function showFields() {
  const { index, match } = keysForm.elements;
  const shown = index.value ? ['match', ...(match.value === 'equal' ? ['equal'] : ['from', 'to'])] : ['prefix', 'escapes'];
  if (index.children.length > 1) shown.push('index');
  for (const label of keysForm.querySelectorAll('label')) label.hidden = !shown.includes(label.control.getAttribute('name'));
}

function openKeys() {
  const from = searchPlace();
  listed.keys = href(from);
  render(byId('data-bucket-up'), link(typePlace(), '‹ Buckets'));
  render(byId('data-bucket-name'), 'Keys of ', storedName(from.bucket));
  byId('data-unordered').hidden = from.type !== REDIS_TYPE;
  fillForm();
  keys.open({
    read: (page, signal) => search(from, page, signal),
    show: (items) => table(items, {
      Key: ({ key }) => choice(from, 'key', key, storedName(key)),
      ...(from.index && { Term: ({ term }) => storedText(JSON.stringify(term)) }), // quotes tell a text from a number
    }, ({ key }) => key),
    empty: 'No key matches.',
  });
}

/**
 * search returns a page of the keys that a place lists.
 * @param {import('./address.js').Place} place
 */
function search({ type, bucket, index, match, prefix = '', equal = '', from, to }, page, signal) {
  const where = { bucketType: type, bucket };
  if (type === REDIS_TYPE) return findRedisKeys(bucket, prefix, page, signal);
  if (!index) return findKeys(where, 'range', { prefix, ...page }, signal);
  return findKeys(where, 'query', { index, ...(match === 'range' ? { from, to } : { equal }), ...page }, signal);
}

function openKey() {
  render(byId('data-value-up'), link(searchPlace(), '‹ Keys'));
  reader.read(place);
  reveal(byId('data-value'));
}
