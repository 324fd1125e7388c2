// Reads a key, and shows what each of its owners holds.
import { byId, html, render } from './dom.js';
import * as format from './format.js';
import { facts, note, problem, state, table } from './parts.js';
import { call } from './rpc.js';
import { parseName, storedName, storedText, storedValue } from './stored.js';

const UNASKED_BYTES_MAX = 256 << 10; // larger values are loaded only after a click
const ENTRIES_MAX = 200;

export function startKeyView() {
  const reader = new KeyReader(byId('key-result'), { withOwners: true });
  byId('key-form').addEventListener('submit', (event) => {
    event.preventDefault();
    const { type, bucket, key } = Object.fromEntries(new FormData(event.target));
    reader.read({ bucketType: type, bucket: parseName(bucket), key: parseName(key) });
  });
}

/** KeyReader shows one key at a time in an element. */
export class KeyReader {
  #element;
  #withOwners;
  #latest; // the last read that was begun; the results of earlier ones are dropped

  constructor(element, { withOwners = false } = {}) {
    this.#element = element;
    this.#withOwners = withOwners;
    element.addEventListener('click', ({ target }) => {
      if (!target.closest('button')) return;
      element.focus(); // the button is about to go
      this.read(this.#latest.key, Infinity);
    });
  }

  async read(key, bytesMax = UNASKED_BYTES_MAX) {
    const mine = { key };
    this.#latest = mine;
    render(this.#element, note('Reading…'));
    // A user may be allowed to read but not to inspect, and inspecting works without a quorum. So each part fails alone.
    const [content, owners] = await Promise.all([readContent(key, bytesMax).catch(problem), this.#withOwners && inspect(key).catch(problem)]);
    if (this.#latest !== mine) return;
    render(this.#element,
      html('h3', {}, storedName(key.bucket), ' / ', storedName(key.key)), content,
      owners && [html('h3', {}, 'What each owner holds'), owners]);
  }
}

async function readContent(key, bytesMax) {
  const { bucketTypes = [] } = await call('Admin/ListBucketTypes');
  render(byId('key-types'), bucketTypes.map(({ name }) => html('option', { value: name })));
  const isDataType = bucketTypes.find(({ name }) => name === key.bucketType)?.data;
  return isDataType ? readEntries(key) : readSiblings(key, bytesMax);
}

async function readSiblings(key, bytesMax) {
  const head = await call('KV/Get', { key, head: true });
  const size = (head.siblings ?? []).reduce((sum, { valueSize = 0 }) => sum + Number(valueSize), 0);
  const load = head.found && size <= bytesMax;
  const { found, siblings } = load ? await call('KV/Get', { key }) : head;
  if (!found) return note('Not found. The key was never written, was deleted or has expired.');
  return [
    !load && html('button', {}, `Load ${format.bytes(size)} of values`),
    siblings.map((sibling, i) => html('article', { class: 'entry' },
      html('b', {}, siblings.length > 1 ? `Sibling ${i + 1} of ${siblings.length}` : 'Value'),
      describeSibling(sibling),
      load && !sibling.tombstone && storedValue(sibling.value))),
  ];
}

const describeSibling = ({ tombstone, valueSize, contentType, modifiedUnixMs, expiryUnixMs, metadata = {} }) => facts([
  ['Size', tombstone ? 'none: this is a deletion' : format.bytes(valueSize)],
  ['Content type', contentType && storedText(contentType)],
  ['Written', modifiedUnixMs && format.time(modifiedUnixMs)],
  ['Expires', expiryUnixMs && format.time(expiryUnixMs)],
  ...Object.entries(metadata).map(([name, value]) => ['Metadata', [storedText(name), ' = ', storedText(value)]]),
]);

async function readEntries(key) {
  const { entries, cursor } = await call('DataTypes/Fetch', { key, limit: ENTRIES_MAX, wideCounters: true });
  if (!entries && !cursor) return note('The object is empty.');
  const kindOf = (entry) => ['counter', 'wideCounter', 'element', 'register', 'flag', 'cardinality'].find((kind) => kind in entry);
  return [
    table(entries ?? [], {
      Field: ({ fields }) => fields?.map(({ name }, i) => [i > 0 && ' / ', storedName(name)]) ?? '–',
      Kind: (entry) => kindOf(entry)?.replace('wideCounter', 'counter'),
      Value: (entry) => ('element' in entry || 'register' in entry ? storedName(entry[kindOf(entry)]) : `${entry[kindOf(entry)]}`),
    }),
    cursor && note('These are only the first entries. ringctl prints all of them.'),
  ];
}

async function inspect(key) {
  const { partition = 0, copies = [] } = await call('Admin/Inspect', { key });
  const answers = copies.filter(({ error }) => !error);
  const agree = new Set(answers.map(({ digest }) => digest)).size === 1;
  const dot = ({ actor = 0, counter = 0 } = {}) => `${BigInt(actor).toString(16)}:${counter}`;
  const sibling = (s) => html('div', {}, storedText(dot(s.dot)), ` ${s.tombstone ? 'deletion' : format.bytes(s.valueSize)}`);
  return [
    html('p', {}, `Partition ${partition}. `,
      answers.length > 0 && state(agree ? 'well' : 'warning', `${answers.length} of ${copies.length} owners answered, and they ${agree ? 'agree' : 'differ'}.`)),
    table(copies, {
      Owner: ({ member }) => member?.name,
      Size: ({ error, size }) => (error ? '–' : format.bytes(size)),
      Siblings: ({ error, siblings }) => (error ? state('critical', storedText(error)) : siblings?.map(sibling) ?? 'none'),
      Context: ({ context }) => context?.map((entry) => html('div', {}, storedText(dot(entry)))) ?? '–',
      Digest: ({ digest }) => (digest ? storedText(BigInt(digest).toString(16)) : '–'),
    }),
  ];
}
