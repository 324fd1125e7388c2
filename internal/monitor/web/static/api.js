// Reads stored data through the member's HTTP API. Names are in base64 here, as they are in the page's other calls.
import { send } from './rpc.js';
import { percentEncode, textToBase64 } from './stored.js';

const BUCKETS_MIN = 1000; // a listing has a cursor after about so many names

/** bytesOf returns a field that the API sends either as text or in base64. */
const bytesOf = (item, field) => item[`${field}_b64`] ?? textToBase64(item[field]);

function segment(name) {
  if (['.', '..'].includes(atob(name))) throw new Error(`A browser can't put the name "${atob(name)}" into an address. Use ringctl.`);
  return percentEncode(name);
}

const bucketsUrl = (bucketType) => `../v1/types/${segment(textToBase64(bucketType))}/buckets`;

/** get calls a route of a bucket. It leaves out the parameters that are undefined. */
async function get({ bucketType, bucket }, route, { prefix = '', ...texts }, signal) {
  const query = new URLSearchParams(Object.entries(texts).filter(([, value]) => value !== undefined));
  return send(`${bucketsUrl(bucketType)}/${segment(bucket)}/${route}?${query}${prefix ? `&prefix=${percentEncode(prefix)}` : ''}`, { signal });
}

export const estimateSize = (place, signal) => get(place, 'count', { estimate: true }, signal);

/** findKeys returns a page of the route "range" or "query". */
export async function findKeys(place, route, parameters, signal) {
  const { items, cursor } = await get(place, route, parameters, signal);
  return { items: items.map((item) => ({ ...item, key: bytesOf(item, 'key') })), cursor };
}

/** listBuckets returns a page of a type's buckets. It does not read the rest of the listing, which may be long. */
export async function listBuckets(bucketType, cursor, signal) {
  const page = await send(bucketsUrl(bucketType) + (cursor ? `?${new URLSearchParams({ cursor })}` : ''), { signal }, async (response) => {
    const items = [];
    for await (const line of jsonLines(response)) {
      if (line.end || line.error || (line.cursor && items.length >= BUCKETS_MIN)) return { items, ...line };
      if (!line.cursor) items.push({ bucket: bytesOf(line, 'bucket') });
    }
    return { error: { message: 'The list of buckets was cut off.' } };
  });
  if (page.error) throw new Error(page.error.message);
  return page;
}

async function* jsonLines(response) {
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  try {
    let rest = '';
    for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
      const lines = (rest + chunk.value).split('\n');
      rest = lines.pop();
      for (const line of lines) yield JSON.parse(line);
    }
  } finally {
    await reader.cancel();
  }
}
