// Reads a key, and shows what each of its owners holds.
import { go, link, reveal } from './address.js';
import { byId, formById, html, render } from './dom.js';
import * as format from './format.js';
import { Pager } from './pager.js';
import { facts, note, problem, state, table } from './parts.js';
import { REDIS_TYPE, readRedisKey } from './redis.js';
import { call } from './rpc.js';
import { fillNames, storedCell, storedName, storedText, storedValue, typedName } from './stored.js';

/**
 * A Key has its bucket and its name in base64.
 * @typedef {{bucketType: string, bucket: string, key: string}} Key
 */

/**
 * Content is what a read of a key has found.
 * @typedef {object} Content
 * @property {boolean} [isMissing]
 * @property {string[][]} [facts] pairs of a name and a value
 * @property {number} [unloadedBytes] the size of the values, if they were too large to be loaded
 * @property {unknown[]} [values] the elements that show the values
 * @property {object} [entries] a Pager's source for the entries of a collection
 */

const UNASKED_BYTES_MAX = 256 << 10; // larger values are loaded only after a click
const REDIS_COPIES = "This table shows the record that all Redis keys with the same hash tag share. A large key's content is in further records, which it does not compare.";
const NOT_FOUND = 'Not found. The key was never written, was deleted or has expired.';

/** KeyReader shows one key at a time in an element. */
export class KeyReader {
  #summary = html('div', {});
  #entries;
  #latest; // the last read that was begun; the results of earlier ones are dropped

  constructor(element) {
    const entries = html('div', {});
    this.#entries = new Pager(entries);
    element.append(this.#summary, entries);
    this.#summary.addEventListener('click', ({ target }) => {
      if (!target.closest('button')) return;
      element.closest('[tabindex]').focus(); // the button is about to go
      this.read(this.#latest.place, Infinity);
    });
  }

  /** @param {import('./address.js').Place} place */
  async read(place, bytesMax = UNASKED_BYTES_MAX) {
    const mine = { place };
    const key = keyAt(place);
    this.#latest = mine;
    this.#entries.close();
    const heading = html('div', { class: 'heading' }, html('h3', {}, storedName(key.bucket), ' / ', storedName(key.key)), linkToOtherView(place));
    render(this.#summary, heading.cloneNode(true), note('Reading…'));
    /** @type {Content} */
    const content = await readContent(key, bytesMax).catch((error) => ({ values: [problem(error)] }));
    if (this.#latest !== mine) return;
    render(this.#summary, heading,
      html('small', {}, `Read at ${format.time(Date.now())}`),
      content.isMissing && note(NOT_FOUND),
      content.facts && facts(content.facts),
      content.unloadedBytes > 0 && html('button', {}, `Load ${format.bytes(content.unloadedBytes)} of values`),
      content.values);
    if (content.entries) await this.#entries.open(content.entries);
  }
}

/**
 * @param {import('./address.js').Place} place
 * @returns {Key}
 */
const keyAt = ({ type = 'default', bucket, key }) => ({ bucketType: type, bucket, key });

/** @param {import('./address.js').Place} place */
const linkToOtherView = ({ view, type, bucket, key }) =>
  (view === 'key' ? link({ view: 'data', type, bucket }, 'Its bucket') : link({ view: 'key', type, bucket, key, show: 'owners' }, 'Its owners'));

const form = formById('key-form');
const keyViewReader = new KeyReader(byId('key-content'));
let opened; // the place that the key view shows

export function startKeyView() {
  form.addEventListener('submit', (event) => {
    event.preventDefault();
    go({ view: 'key', type: form.elements.type.value, bucket: typedName(form, 'bucket'), key: typedName(form, 'key') });
  });
}

/** @param {import('./address.js').Place} place */
export async function openKeyView(place) {
  opened = place;
  form.elements.type.value = place.type ?? 'default';
  fillNames(form, { bucket: place.bucket, key: place.key });
  byId('key-result').hidden = place.bucket === undefined || place.key === undefined;
  if (byId('key-result').hidden) return;
  render(byId('key-owners'), note('Asking the owners…'));
  // A user may be allowed to read but not to inspect, and inspecting works without a quorum. So each part fails alone.
  const reading = keyViewReader.read(place);
  reveal(byId('key-result'));
  const owners = await inspect(keyAt(place)).catch(problem);
  if (opened === place) render(byId('key-owners'), owners);
  await reading; // the value stands above the owners, and moves them
  if (opened === place && place.show === 'owners') reveal(byId('key-copies'));
}

/**
 * @param {Key} key
 * @returns {Promise<Content>}
 */
async function readContent(key, bytesMax) {
  const { bucketTypes = [] } = await call('Admin/ListBucketTypes');
  render(byId('key-types'), bucketTypes.map(({ name }) => html('option', { value: name })));
  if (key.bucketType === REDIS_TYPE) return readRedisKey(key, bytesMax);
  const kind = bucketTypes.find(({ name }) => name === key.bucketType)?.data;
  return kind ? { entries: entriesOf(key, kind) } : readSiblings(key, bytesMax);
}

async function readSiblings(key, bytesMax) {
  const head = await call('KV/Get', { key, head: true });
  const size = (head.siblings ?? []).reduce((sum, { valueSize = 0 }) => sum + Number(valueSize), 0);
  const load = head.found && size <= bytesMax;
  const { found, siblings } = load ? await call('KV/Get', { key }) : head;
  if (!found) return { isMissing: true };
  return {
    unloadedBytes: load ? 0 : size,
    values: siblings.map((sibling, i) => html('article', { class: 'entry' },
      html('b', {}, siblings.length > 1 ? `Sibling ${i + 1} of ${siblings.length}` : 'Value'),
      describeSibling(sibling),
      load && !sibling.tombstone && storedValue(sibling.value))),
  };
}

const describeSibling = ({ tombstone, valueSize, contentType, modifiedUnixMs, expiryUnixMs, metadata = {} }) => facts([
  ['Size', tombstone ? 'none: this is a deletion' : format.bytes(valueSize)],
  ['Content type', contentType && storedText(contentType)],
  ['Written', modifiedUnixMs && format.time(modifiedUnixMs)],
  ['Expires', !tombstone && format.expiry(expiryUnixMs)],
  ...Object.entries(metadata).map(([name, value]) => ['Metadata', [storedText(name), ' = ', storedText(value)]]),
]);

const kindOf = (entry) => ['counter', 'wideCounter', 'element', 'register', 'flag', 'cardinality'].find((kind) => kind in entry);

const FIELD_COLUMNS = {
  Field: ({ fields }) => fields.map(({ name }, i) => [i > 0 && ' / ', storedName(name)]),
  Kind: (entry) => kindOf(entry)?.replace('wideCounter', 'counter'),
};
const ENTRY_COLUMNS = {
  Value: (entry) => ('element' in entry || 'register' in entry ? storedCell(entry[kindOf(entry)]) : `${entry[kindOf(entry)]}`),
  Expires: ({ expiryUnixMs }) => format.expiry(expiryUnixMs),
};

/** entriesOf returns a Pager's source for the entries of a data type. */
const entriesOf = (key, kind) => ({
  async read(page) {
    const { entries = [], cursor } = await call('DataTypes/Fetch', { key, ...page, wideCounters: true });
    return { items: entries, cursor };
  },
  show: (entries) => table(entries, { ...(kind === 'DATA_KIND_MAP' && FIELD_COLUMNS), ...ENTRY_COLUMNS }),
  empty: NOT_FOUND,
});

const dot = ({ actor = 0, counter = 0 } = {}) => `${BigInt(actor).toString(16)}:${counter}`;

const describeCopy = (s) => html('div', {}, storedText(dot(s.dot)), ` ${s.tombstone ? 'deletion' : format.bytes(s.valueSize)}`);

/** answered makes a column that shows why an owner has not answered, or else its cell. */
const answered = (cell) => (copy) => (copy.error ? state('critical', storedText(copy.error)) : cell(copy));

const OBJECT_COPY = {
  Siblings: answered(({ siblings }) => siblings?.map(describeCopy) ?? 'none'),
  Context: ({ context }) => context?.map((entry) => html('div', {}, storedText(dot(entry)))) ?? '–',
};
const ENTRIES_COPY = {
  Entries: answered(({ entries }) => `${entries.more ? 'over ' : ''}${format.number(entries.count)}`),
  'First expiry': ({ entries }) => (entries?.count ? format.expiry(entries.firstExpiryUnixMs) : '–'),
};

/** @param {Key} key */
async function inspect(key) {
  const { partition = 0, copies = [] } = await call('Admin/Inspect', { key });
  const answers = copies.filter(({ error }) => !error);
  const agree = new Set(answers.map(({ digest }) => digest)).size === 1;
  const extent = answers.some(({ entries }) => entries?.more) ? ' on the first entries' : '';
  return [
    html('p', {}, link({ view: 'overview', partition }, `Partition ${partition}`), '. ',
      answers.length > 0 && state(agree ? 'well' : 'warning', `${answers.length} of ${copies.length} owners answered, and they ${agree ? 'agree' : 'differ'}${extent}.`)),
    key.bucketType === REDIS_TYPE && note(REDIS_COPIES),
    table(copies, {
      Owner: ({ member }) => member?.name,
      Size: ({ error, size }) => (error ? '–' : format.bytes(size)),
      ...(answers.some(({ entries }) => entries) ? ENTRIES_COPY : OBJECT_COPY),
      Digest: ({ digest }) => (digest ? storedText(BigInt(digest).toString(16)) : '–'),
    }),
  ];
}
