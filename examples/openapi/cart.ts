// Stores a cart from two devices, and resolves the siblings, with a client that was generated from /v1/openapi.json.
import { client } from './generated/client.gen.js';
import { getKey, putKey, type RingdObject } from './generated/index.js';

declare const process: { env: { STORE_HTTP: string } };
client.setConfig({ baseUrl: `http://${process.env.STORE_HTTP}` });

const path = { bucket: 'carts', key: 'ivan/2026 ü' };

/** read returns the values of the cart, and their context. */
async function read(): Promise<{ values: string[]; context: string }> {
  const { data, error, response } = await getKey({ path, parseAs: 'text' });
  const context = response?.headers.get('ETag');
  if (!response || !context) throw new Error(JSON.stringify(error));
  if (response.status === 404) return { values: [], context };
  if (response.status === 200) return { values: [String(data)], context };
  // The generated client takes every status above 299 for an error, and does not know the type of this one.
  const { siblings } = error as unknown as RingdObject;
  return { values: siblings.flatMap(({ value }) => value ?? []).sort(), context };
}

async function write(value: string, context: string) {
  await putKey({ path, body: new Blob([value]), headers: { 'Ringd-Context': context }, throwOnError: true });
}

const empty = await read();
await write('milk', empty.context); // the phone
console.log((await read()).values);
await write('eggs', empty.context); // the laptop
const both = await read();
console.log(both.values);
await write(both.values.join(), both.context);
console.log((await read()).values);
