// Runs the TypeScript library for typescript.py. Each line of stdin and stdout is a message in JSON:
//   {id, target, name, args}    calls a method of an object here, or reads a property if args is null
//   {id, callback, args}        calls a function in Python
//   {id, result}, {id, thrown}  answers either
// What JSON can't hold is an object with a field that begins with $.
import { createInterface } from 'node:readline';
import { Attempts } from '../typescript/dist/attempts.js';
import { Client, codecs, DELETE, Patch } from '../typescript/dist/index.js';
import { startServer } from '../typescript/dist/testing.js';

const library = {
  Client: (...args) => new Client(...args),
  Patch: (...args) => new Patch(...args),
  TEXT: Object.create(codecs.text),
  BYTES: Object.create(codecs.bytes),
  DELETE,
  startServer,
  stringify: JSON.stringify,
  promised: () => Object.create({ toJSON: () => Promise.resolve(1) }),
  putUnfitValue: (bucket, kind) => {
    const cyclic = [];
    cyclic.push(cyclic);
    const values = { nan: NaN, map: new Map(), function: () => {}, date: new Date(NaN), symbol: Symbol(), cyclic };
    return bucket.put('k', { list: [1, { field: values[kind] }] });
  },
  transferCarelessly: (db, bucket) =>
    db.transaction((tx) => {
      tx.put(bucket, 'from', -1);
      tx.get(bucket, 'to')
        .then((balance = 0) => tx.put(bucket, 'to', balance + 1))
        .catch(() => {});
    }),
  rankWithOnePatch: (db, bucket, keys) =>
    db.transaction((tx) => {
      const patch = { rank: 0 };
      for (const key of keys) {
        patch.rank++;
        tx.patch(bucket, key, patch);
      }
    }),
  putView: (bucket, kind, bytes, begin, end) => {
    const View = globalThis[kind];
    return bucket.put('k', new View(Uint8Array.from(bytes).buffer, begin, (end - begin) / (View.BYTES_PER_ELEMENT ?? 1)));
  },
  readAtOnce: (bucket, keys, onEach = () => {}) =>
    Promise.all(keys.map((key) => bucket.read(key).catch((error) => error).finally(() => void onEach(key)))),
  abortSoon: () => AbortSignal.timeout(300),
  retryNaively: () => {
    Attempts.prototype.nextHeaders = () => ({});
  },
};
const objects = [library];
const callbacks = [];

// A merge function can't wait for Python, and Python can't change an argument or return null. So these functions have copies here.
const copies = {
  union: (values) => [...new Set(values.flat())].sort(),
  append_milk: (cart) => void cart.push('milk'),
  return_null: () => null,
};

function methodsOf(object) {
  const prototype = Object.getPrototypeOf(object);
  const properties = Object.entries(Object.getOwnPropertyDescriptors(prototype));
  const methods = properties.filter(([, { value }]) => typeof value === 'function').map(([name]) => name);
  return prototype === Object.prototype ? [] : [...methods, ...methodsOf(prototype)];
}

function mapFields(object, convert) {
  return Object.fromEntries(Object.entries(object).map(([name, field]) => [name, convert(field)]));
}

function encode(value) {
  if (typeof value === 'bigint') return { $large: String(value) };
  if (value === DELETE) return { $object: objects.push(value) - 1, methods: [] };
  if (value instanceof Buffer) return { $bytes: value.toString('hex') };
  if (value instanceof Date) return { $date: value.getTime() };
  if (value instanceof Error) return encode({ ...value, $error: value.name, message: value.message });
  if (Array.isArray(value)) return value.map(encode);
  if (typeof value !== 'object' || value === null) return value;
  if ([Object.prototype, null].includes(Object.getPrototypeOf(value))) return mapFields(value, encode);
  return { $object: objects.push(value) - 1, methods: methodsOf(value) };
}

function decode(value) {
  if (!(value instanceof Object)) return value;
  if (Array.isArray(value)) return value.map(decode);
  if ('$undefined' in value) return undefined;
  if ('$object' in value) return objects[value.$object];
  if ('$bytes' in value) return Buffer.from(value.$bytes, 'hex');
  if ('$set' in value) return new Set(value.$set);
  if ('$date' in value) return new Date(value.$date);
  if ('$large' in value) return { inf: Infinity, nan: NaN }[value.$large] ?? BigInt(value.$large);
  if ('$function' in value) return copies[value.name] ?? ((...args) => callBack(value.$function, args));
  return mapFields(value, decode);
}

function send(message) {
  console.log(JSON.stringify(encode(message)));
}

function callBack(callback, args) {
  return new Promise((resolve, reject) => send({ id: callbacks.push({ resolve, reject }) - 1, callback, args }));
}

async function answer({ id, target, name, args }) {
  try {
    send({ id, result: args ? await target[name](...args) : target[name] });
  } catch (thrown) {
    send({ id, thrown });
  }
}

for await (const line of createInterface(process.stdin)) {
  const message = decode(JSON.parse(line));
  if (message.target) answer(message);
  else if (message.thrown) callbacks[message.id].reject(message.thrown);
  else callbacks[message.id].resolve(message.result ?? undefined);
}
process.exit();
