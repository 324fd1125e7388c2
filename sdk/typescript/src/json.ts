// JSON in which no integer is rounded: those beyond Number.MAX_SAFE_INTEGER are bigints.

const KEPT_KINDS = ['Object', 'Array', 'String', 'Number', 'Boolean'];
/** Deeper values, and so all cyclic ones, don't count as plain. */
const PLAIN_DEPTH_MAX = 32;

/** In a pattern, it matches what precedes each number of a JSON text. It may also match within a string. */
export const BEFORE_NUMBER = '(?:^|[[:,\\s])';
/** An integer with fewer digits is safe. V8 finds them ten times as fast as with a quantifier. */
const MANY_DIGITS = new RegExp('\\d'.repeat(16));
/** Number.MAX_SAFE_INTEGER has 16 digits, and begins with a 9. */
const LONG_NUMBER = new RegExp(`${BEFORE_NUMBER}-?(?:9\\d{15}|\\d{17})`);

export function parseJson<T>(data: Buffer | string): T {
  const text = data.toString();
  // A reviver makes parsing several times slower.
  return MANY_DIGITS.test(text) && LONG_NUMBER.test(text) ? JSON.parse(text, reviveLargeInteger) : JSON.parse(text);
}

function reviveLargeInteger(_name: string, value: unknown, { source = '' }: { source?: string } = {}): unknown {
  const isLarge = typeof value === 'number' && !Number.isSafeInteger(value) && /^-?\d+$/.test(source);
  return isLarge ? BigInt(source) : value;
}

export function toJson(document: unknown): Buffer {
  if (document === undefined || document instanceof Uint8Array) {
    throw new TypeError('the value is not JSON: for bytes, give the bucket the codec codecs.bytes');
  }
  if (isPlain(document, PLAIN_DEPTH_MAX)) return Buffer.from(JSON.stringify(document)); // a replacer is four times slower
  const text = JSON.stringify(document, function (name, value) {
    const lost = describeLoss(this, name, value);
    if (lost) throw new TypeError(`JSON can't hold ${lost}${name && ` in the field ${name}`}`);
    return typeof value === 'bigint' ? JSON.rawJSON(String(value)) : value;
  });
  return Buffer.from(text);
}

/** Reports whether JSON.stringify by itself is sure to lose nothing of the value. */
function isPlain(value: unknown, depthLeft: number): boolean {
  if (typeof value === 'string' || typeof value === 'boolean' || value === null || value === undefined) return true;
  if (typeof value !== 'object') return Number.isFinite(value);
  if (depthLeft === 0 || 'toJSON' in value) return false;
  if (Array.isArray(value)) return value.every((item) => isPlain(item, depthLeft - 1));
  if (value.constructor !== Object || Symbol.toStringTag in value) return false;
  for (const name in value) {
    if (!isPlain(value[name as keyof object], depthLeft - 1)) return false;
  }
  return true;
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
