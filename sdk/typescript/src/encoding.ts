// How keys, values and times are written in URLs and in JSON.
import { isUtf8 } from 'node:buffer';
import { types } from 'node:util';
import { DecodeError } from './errors.js';
import { parseJson, toJson } from './json.js';

/** Any bytes. Results have a key as a string if it is UTF-8. */
export type Key = string | Uint8Array;

/** Converts between a bucket's values and the stored bytes. */
export interface Codec<V> {
  contentType: string;
  encode(value: V): Uint8Array;
  decode(data: Buffer): V;
}

const utf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

export const codecs: { json: Codec<unknown>; text: Codec<string>; bytes: Codec<Uint8Array> } = {
  json: { contentType: 'application/json', encode: toJson, decode: (data) => parseJson(utf8.decode(data)) },
  text: { contentType: 'text/plain; charset=utf-8', encode: toBytes, decode: (data) => utf8.decode(data) },
  bytes: { contentType: 'application/octet-stream', encode: toBytes, decode: (data) => data },
};

export function decode<V>(codec: Codec<V>, key: Key, data: Buffer): V {
  try {
    return codec.decode(data);
  } catch (cause) {
    throw Object.assign(new DecodeError(`can't decode the value of the key '${key}': ${cause}`, { cause }), { key });
  }
}

export function toBytes(key: Key): Buffer {
  // Buffer.from would keep only one byte of each element of a Float32Array, and nothing of a DataView.
  if (ArrayBuffer.isView(key)) return Buffer.from(new Uint8Array(key.buffer, key.byteOffset, key.byteLength));
  const isBytes = types.isAnyArrayBuffer(key) || Array.isArray(key);
  if (typeof key !== 'string' && !isBytes) throw new TypeError(`the value must be a string or bytes, not ${typeof key}`);
  // Buffer.from would make a zero byte of each string, and cut off larger numbers.
  if (Array.isArray(key) && !key.every(isByte)) throw new TypeError('the value must be a string or bytes, not an array');
  // Buffer.from would make the same bytes of different strings.
  if (typeof key === 'string' && !key.isWellFormed()) throw new TypeError('a string has half a surrogate pair');
  return Buffer.from(key);
}

function isByte(element: number): boolean {
  return Number.isInteger(element) && element >= 0 && element <= 255;
}

export function toBase64(data: Key): string {
  return toBytes(data).toString('base64');
}

/** A field that members send either as text, or in base64 with the suffix _b64. */
export type BytesField<Name extends string> = { [field in Name | `${Name}_b64`]?: string };

export function bytesOf(text?: string, base64 = ''): Buffer {
  return text === undefined ? Buffer.from(base64, 'base64') : Buffer.from(text);
}

export function keyOf(text?: string, base64?: string): Key {
  if (text !== undefined) return text;
  const bytes = bytesOf(text, base64);
  return isUtf8(bytes) ? bytes.toString() : bytes;
}

export function percentEncode(name: Key): string {
  if (name === '.' || name === '..') return '%2E'.repeat(name.length); // a proxy may remove these path segments
  return typeof name === 'string' ? encodeURIComponent(name) : toBytes(name).toString('hex').replace(/../g, '%$&');
}

type Parameter = Key | number | bigint | boolean;
export type Query = Record<string, Parameter | Parameter[] | undefined>;

/** Encodes the parameters that are defined. An array repeats its parameter. */
export function queryString(parameters: Query = {}): string {
  const pairs = [];
  for (const name in parameters) {
    const given = parameters[name];
    if (given === undefined) continue;
    for (const value of Array.isArray(given) ? given : [given]) {
      pairs.push(`${percentEncode(name)}=${percentEncode(types.isUint8Array(value) ? value : String(value))}`);
    }
  }
  return pairs.join('&');
}

export function duration(ms: number): string {
  return `${Math.ceil(ms)}ms`;
}

export interface Expiry {
  /** How long the value lasts. Infinity overrides the default of the bucket type. */
  ttlMs?: number;
  expiresAt?: Date;
  /** Keeps the expiry of a strict key. The other two options then count only if the write creates the key. */
  keepTtl?: boolean;
}

export const EXPIRY_OPTIONS = ['ttlMs', 'expiresAt', 'keepTtl'] as const;

/** Returns the parameters or JSON fields that say when a value expires. */
export function expiryFields({ ttlMs, expiresAt, keepTtl }: Expiry): Query {
  if (ttlMs !== undefined && expiresAt !== undefined) throw new TypeError('give only one of ttlMs and expiresAt');
  return {
    ttl: ttlMs === undefined || ttlMs === Infinity ? undefined : duration(ttlMs),
    expiry: ttlMs === Infinity ? 'never' : expiresAt?.toISOString(),
    keep_ttl: keepTtl || undefined,
  };
}
