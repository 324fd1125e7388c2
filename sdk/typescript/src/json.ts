// JSON in which no integer is rounded: those beyond Number.MAX_SAFE_INTEGER are bigints.

const KEPT_KINDS = ['Object', 'Array', 'String', 'Number', 'Boolean'];

export function parseJson<T>(data: Buffer | string): T {
  const text = data.toString();
  // A reviver makes parsing several times slower, and an integer with fewer digits is safe.
  return /\d{16}/.test(text) ? JSON.parse(text, reviveLargeInteger) : JSON.parse(text);
}

function reviveLargeInteger(_name: string, value: unknown, { source = '' }: { source?: string } = {}): unknown {
  const isLarge = typeof value === 'number' && !Number.isSafeInteger(value) && /^-?\d+$/.test(source);
  return isLarge ? BigInt(source) : value;
}

export function toJson(document: unknown): Buffer {
  if (document === undefined || document instanceof Uint8Array) {
    throw new TypeError('the value is not JSON: for bytes, give the bucket the codec codecs.bytes');
  }
  const text = JSON.stringify(document, function (name, value) {
    const lost = describeLoss(this, name, value);
    if (lost) throw new TypeError(`JSON can't hold ${lost}${name && ` in the field ${name}`}`);
    return typeof value === 'bigint' ? JSON.rawJSON(String(value)) : value;
  });
  return Buffer.from(text);
}

/** Names a value that JSON.stringify would drop, or write as {} or null. The value is the result of toJSON. */
function describeLoss(holder: Record<string, unknown>, name: string, value: unknown): string | undefined {
  switch (typeof value) {
    case 'number':
      return Number.isFinite(value) ? undefined : String(value);
    case 'symbol':
      return 'a symbol';
    case 'function': // in an instance of a class, it is a method
      return holder.constructor === Object || Array.isArray(holder) ? 'a function' : undefined;
    case 'object': {
      if (value === null) return holder[name] instanceof Date ? 'an invalid Date' : undefined;
      const kind = Object.prototype.toString.call(value).slice('[object '.length, -1);
      return KEPT_KINDS.includes(kind) ? undefined : `a value of the type ${kind}`;
    }
    default:
      return undefined;
  }
}
