// Browses the stored data: bucket types, their buckets, keys by prefix or by an index, and values.
// Listings ask every partition, so this view reads only when a person asks for something.
import { estimateSize, findKeys, listBuckets } from './api.js';
import { byId, html, render } from './dom.js';
import * as format from './format.js';
import { KeyReader } from './key.js';
import { Pager } from './pager.js';
import { note, problem, table } from './parts.js';
import { call } from './rpc.js';
import { parseName, storedName, storedText } from './stored.js';

const buckets = new Pager(byId('data-buckets'));
const keys = new Pager(byId('data-keys'));
const reader = new KeyReader(byId('data-value'));
const form = byId('data-search');

let types; // undefined until the view is first shown
let chosen = { bucketType: 'default' }; // and then the bucket and the key

export function startDataView() {
  const onChoice = (id, choose) => byId(id).addEventListener('click', ({ target }) => {
    const button = target.closest('button[value]');
    if (button) choose(button.value);
  });
  onChoice('data-types', chooseType);
  onChoice('data-buckets', chooseBucket);
  onChoice('data-keys', chooseKey);
  byId('data-reload').addEventListener('click', loadTypes);
  form.addEventListener('change', showFields);
  form.addEventListener('submit', (event) => {
    event.preventDefault();
    search();
  });
}

export async function showDataView() {
  if (!types) await loadTypes();
}

async function loadTypes() {
  try {
    ({ bucketTypes: types } = await call('Admin/ListBucketTypes'));
    chooseType((chosenType() ?? types[0]).name);
  } catch (error) {
    if (error.status === 403) types ??= []; // asking again would not help
    render(byId('data-types'), problem(error));
  }
}

const chosenType = () => types.find(({ name }) => name === chosen.bucketType);

const choice = (field, value, label) => html('button', { class: 'choice', value, 'aria-pressed': `${chosen[field] === value}` }, label);

const describeType = ({ data, strict, lastWriteWins, separator, ordered, indexes }) => [
  data?.replace('DATA_KIND_', '').toLowerCase() ?? 'values',
  strict && ', strict',
  lastWriteWins && ', last write wins',
  ordered && ', ordered',
  separator && [', separator ', storedText(separator)],
  indexes && [', indexed by ', storedText(indexes.join(', '))],
];

function chooseType(bucketType) {
  chosen = { bucketType };
  keys.close();
  byId('data-bucket').hidden = byId('data-value').hidden = true;
  render(byId('data-types'), table(types, { Type: ({ name }) => choice('bucketType', name, name), Holds: describeType }, ({ name }) => name));
  buckets.open({
    read: ({ cursor }, signal) => listBuckets(bucketType, cursor, signal),
    show: (rows) => table(rows, { Bucket: ({ bucket }) => choice('bucket', bucket, storedName(bucket)), Size: describeSize }, ({ bucket }) => bucket),
    empty: 'This type has no bucket that you may list.',
    async complete(row, signal) {
      try {
        row.size ??= await estimateSize({ bucketType, bucket: row.bucket }, signal);
      } catch (error) {
        if (!signal.aborted) row.error = error;
      }
    },
  });
}

function describeSize({ size, error }) {
  if (!size && error?.cause?.name === 'TimeoutError') return note('The count took too long. Use "ringctl count".');
  if (!size) return error ? problem(error) : note('Counting…');
  return [format.count(size.keys, 'key'), 'value_bytes' in size && `, ${format.bytes(size.value_bytes)}`, size.estimated && ' (estimated)'];
}

function chooseBucket(bucket) {
  chosen = { bucketType: chosen.bucketType, bucket };
  buckets.show();
  render(byId('data-bucket-name'), 'Keys of ', storedName(bucket));
  render(form.elements.index, html('option', { value: '' }, 'key'),
    chosenType()?.indexes?.map((index) => html('option', { value: index }, `index ${index}`)));
  form.reset();
  showFields();
  search();
  reveal(byId('data-bucket'));
}

/** showFields shows the fields of the chosen kind of search. */
function showFields() {
  const { index, match } = form.elements;
  const shown = index.value ? ['match', ...(match.value === 'equal' ? ['equal'] : ['from', 'to'])] : ['prefix'];
  if (index.length > 1) shown.push('index');
  for (const label of form.querySelectorAll('label')) label.hidden = !shown.includes(label.control.name);
}

function search() {
  const place = { bucketType: chosen.bucketType, bucket: chosen.bucket };
  chosen = place;
  byId('data-value').hidden = true;
  const { index, match, prefix, equal, from, to } = Object.fromEntries(new FormData(form));
  const terms = match === 'equal' ? { equal } : { from: from || undefined, to: to || undefined };
  const [route, parameters] = index ? ['query', { index, ...terms }] : ['range', { prefix: parseName(prefix) }];
  keys.open({
    read: (page, signal) => findKeys(place, route, { ...parameters, ...page }, signal),
    show: (items) => table(items, {
      Key: ({ key }) => choice('key', key, storedName(key)),
      ...(index && { Term: ({ term }) => storedText(JSON.stringify(term)) }), // quotes tell a text from a number
    }, ({ key }) => key),
    empty: 'No key matches.',
  });
}

function chooseKey(key) {
  chosen = { ...chosen, key };
  keys.show();
  reader.read(chosen);
  reveal(byId('data-value'));
}

/** reveal shows a card, and scrolls to it. On a narrow screen, it is below the others. */
function reveal(card) {
  card.hidden = false;
  card.scrollIntoView({ block: 'nearest' });
}
