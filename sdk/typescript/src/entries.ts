// The results of reads and writes.
import { type BytesField, bytesOf, type Codec, decode, type Key } from './encoding.js';
import { SiblingsError } from './errors.js';
import { parseJson } from './json.js';
import type { Response } from './member.js';

/** One stored value of a key. */
export interface Sibling {
  data: Buffer;
  contentType: string;
  metadata: Record<string, string>;
  expiresAt?: Date;
  version: bigint;
}

export interface Decoder<V> {
  codec: Codec<V>;
  merge?(values: V[]): V;
}

/** A key as it was read. */
export class Entry<V> {
  readonly #decoder: Decoder<V>;
  readonly #version: bigint;

  constructor(
    readonly key: Key,
    /** Pass it to a write, as context or ifMatch. */
    readonly context: string,
    /** Empty if the key has no value. Concurrent writes leave several. */
    readonly siblings: Sibling[],
    decoder: Decoder<V>,
    version = 0n,
  ) {
    this.#decoder = decoder;
    this.#version = version;
  }

  /** The version of a strict key's value, and otherwise 0. In a feed, a strict key's deletion has a version too. */
  get version(): bigint {
    return this.#version || (this.siblings[0]?.version ?? 0n);
  }

  get values(): V[] {
    return this.siblings.map((sibling) => decode(this.#decoder.codec, this.key, sibling.data));
  }

  /** The key's value, if it has one. Siblings go through the bucket's merge function. */
  get value(): V | undefined {
    const { siblings } = this;
    if (siblings.length === 0) return undefined;
    if (siblings.length > 1) {
      if (this.#decoder.merge) return this.#decoder.merge(this.values);
      if (siblings.some(({ data }) => !data.equals(siblings[0].data))) {
        throw new SiblingsError(`the key has ${siblings.length} values: give its bucket a merge function, or use read`);
      }
    }
    return decode(this.#decoder.codec, this.key, siblings[0].data);
  }

  /** Is for JSON.stringify, which can't write a bigint. The version, and each bigint in the value, becomes a string. */
  toJSON(): object {
    const { siblings: _, ...fields } = this;
    return { ...fields, version: String(this.version), value: withoutBigints(this.value) };
  }
}

function withoutBigints(value: unknown): unknown {
  if (value === undefined) return undefined;
  return JSON.parse(JSON.stringify(value, (_, field) => (typeof field === 'bigint' ? String(field) : field)));
}

/** A key as a feed reports it. After the kind "changed", read the key yourself. */
export interface Change<V> extends Entry<V> {
  kind: 'written' | 'deleted' | 'expired' | 'changed';
}

/** A key's context after a write, and its version if it is strict. */
export interface Written {
  context: string;
  version: bigint;
}

/** A part of a listing, a range, a query or a set. */
export interface Page<T> {
  items: T[];
  /** Pass it to the same call for the next page. It is safe in a URL. Only the last page has none, and may be empty. */
  cursor?: string;
}

interface SiblingDocument extends BytesField<'value'> {
  /** It replaces the value, if the request has json=true. */
  json?: unknown;
  deleted?: boolean;
  content_type?: string;
  metadata?: Record<string, string>;
  expiry?: string;
  version?: string;
}

export interface EntryDocument extends BytesField<'key'> {
  context?: string;
  siblings?: SiblingDocument[];
  /** Only a feed's event has it. */
  version?: string;
}

export type ChangeDocument = EntryDocument & Pick<Change<unknown>, 'kind'>;

export function contextOf({ headers: { etag = '' } }: Response): string {
  return etag.slice(etag.indexOf('"') + 1, -1);
}

export function versionOf({ headers }: Response): bigint {
  return BigInt(headers['ringd-version'] ?? 0);
}

export function metadataOf(header?: string): Record<string, string> {
  return header ? Object.fromEntries(new URLSearchParams(header)) : {};
}

export function siblingsOfResponse(response: Response): Sibling[] {
  const { status, headers, body } = response;
  if (status === 404) return [];
  if (status === 300) return siblingsOf(parseJson(body));
  return [
    {
      data: body,
      contentType: headers['content-type'] ?? '',
      metadata: metadataOf(headers['ringd-metadata']),
      expiresAt: timeOf(headers['ringd-expiry']),
      version: versionOf(response),
    },
  ];
}

export function siblingsOf({ siblings = [] }: EntryDocument): Sibling[] {
  return siblings
    .filter((sibling) => !sibling.deleted)
    .map((sibling) => ({
      data: bytesOf(sibling.value, sibling.value_b64),
      contentType: sibling.content_type ?? '',
      metadata: sibling.metadata ?? {},
      expiresAt: timeOf(sibling.expiry),
      version: BigInt(sibling.version ?? 0),
    }));
}

function timeOf(text?: string): Date | undefined {
  return text ? new Date(text) : undefined;
}
