// Checks the arguments of all public methods by their names, before anything is sent. JavaScript has no compiler that
// would notice `ttl` for `ttlMs`, and a compiler does not notice a field that a request lacks.
import { types } from 'node:util';

/** Returns the value to use, or throws TypeError. */
type Check = (name: string, value: unknown) => unknown;
type Options = Record<string, unknown>;

/** Returns a word such as Object, Array or Date. Unlike instanceof, it also works in Jest's sandbox. */
function kindOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice('[object '.length, -1);
}

function refusal(name: string, wanted: string, value: unknown): TypeError {
  const isShown = value == null || (typeof value === 'number' && !/password/.test(name));
  return new TypeError(`${name} must be ${wanted}, not ${isShown ? value : `a value of the type ${kindOf(value)}`}`);
}

function kind(wanted: string, allows: (value: unknown) => boolean): Check {
  return (name, value) => {
    if (!allows(value)) throw refusal(name, wanted, value);
    return value;
  };
}

function number(wanted: string, allows: (value: number) => boolean): Check {
  return kind(wanted, (value) => typeof value === 'number' && allows(value));
}

function optional(check: Check): Check {
  return (name, value) => (value === undefined ? undefined : check(name, value));
}

function nullable(check: Check): Check {
  return (name, value) => (value === null ? undefined : check(name, value));
}

/** The checks that also get an option which is present, but undefined. */
const CHECKS_OF_UNDEFINED = new WeakSet<Check>();

/** Checks an option that narrows what a call reads or writes. A missing value is likely a slip, and must not widen the call. */
function defined(check: Check, without: string): Check {
  const checkDefined: Check = (name, value) => {
    if (value == null) throw new TypeError(`${name} is ${value}: give it a value, or leave it out for ${without}`);
    return check(name, value);
  };
  CHECKS_OF_UNDEFINED.add(checkDefined);
  return checkDefined;
}

/** Is like defined, for an option whose empty value would narrow nothing either. */
function filled(check: Check, without: string): Check {
  return defined((name, value) => {
    const result = check(name, value);
    const size = kindOf(result) === 'Object' ? Object.keys(result as Options).length : (result as ArrayLike<unknown>).length;
    if (size === 0) throw new TypeError(`${name} is empty: give it a value, or leave it out for ${without}`);
    return result;
  }, without);
}

function listOf(check: Check): Check {
  return (name, values) => {
    const isList = typeof values === 'object' && values !== null && Symbol.iterator in values && !isKey(values);
    if (!isList) throw refusal(name, 'an array', values);
    return Array.from(values as Iterable<unknown>, (value) => check(`each of ${name}`, value));
  };
}

function oneOrListOf(check: Check): Check {
  return (name, value) => (Array.isArray(value) ? listOf(check)(name, value) : check(name, value));
}

function isKey(value: unknown): boolean {
  return typeof value === 'string' || types.isUint8Array(value);
}

function isScalar(value: unknown): boolean {
  return isKey(value) || Number.isFinite(value) || typeof value === 'bigint' || typeof value === 'boolean';
}

/** Returns a term as put would store it: a Date, for example, becomes its ISO text. */
function term(name: string, value: unknown): unknown {
  const toJson = isKey(value) ? undefined : (value as { toJSON?: () => unknown } | undefined)?.toJSON;
  const stored = typeof toJson === 'function' ? toJson.call(value) : value;
  if (!isScalar(stored)) throw refusal(name, 'a string, a finite number, a boolean or a valid Date', value);
  return stored;
}

function termsByName(name: string, fields: unknown): unknown {
  if (kindOf(fields) !== 'Object') throw refusal(name, 'an object', fields);
  return Object.fromEntries(Object.entries(fields as Options).map(([field, value]) => [field, term(`${name}.${field}`, value)]));
}

function pair(name: string, item: unknown): unknown {
  if (!Array.isArray(item) || item.length !== 2) throw refusal(name, 'a pair of a key and a value', item);
  return [KEY(`the key of ${name}`, item[0]), VALUE(`the value of ${name}`, item[1])];
}

function optionsOf(known: readonly string[], method = ''): Check {
  const checks = new Map(known.map((option) => [option, checkOf(method, option)]));
  return (name, options) => {
    if (kindOf(options) !== 'Object') throw refusal(name, `an object with any of ${known.join(', ')}`, options);
    const result: Options = {};
    for (const option in options as Options) {
      if (!checks.has(option)) throw new TypeError(`unknown option ${option}: use ${known.join(', ')}`);
    }
    for (const [option, check] of checks) {
      if (!(option in (options as Options))) continue;
      const value = (options as Options)[option];
      result[option] = value === undefined && !CHECKS_OF_UNDEFINED.has(check) ? undefined : check(option, value);
    }
    return result;
  };
}

function typeCondition(name: string, value: unknown): unknown {
  const options = optionsOf(TYPE_OPTIONS, 'onlyIf')(name, value) as Options;
  for (const option in options) {
    const check = Array.isArray(options[option]) ? filled : defined;
    check(VALUE, 'no such condition')(`${name}.${option}`, options[option]);
  }
  return options;
}

function each<T>(names: string, value: T): Record<string, T> {
  return Object.fromEntries(names.split(' ').map((name) => [name, value]));
}

const KEY = kind('a string or bytes', isKey);
const TEXT = kind('a string', (value) => typeof value === 'string');
const FLAG = kind('true or false', (value) => typeof value === 'boolean');
const VALUE = kind('a value', (value) => value !== undefined);
const PERIOD = number('a finite number of milliseconds above 0', (ms) => ms > 0 && ms < Infinity);
const TTL = number('a number of milliseconds, or Infinity', (ms) => ms > -Infinity);
const POSITIVE = number('an integer above 0', (n) => Number.isInteger(n) && n > 0);
const COUNT = kind("a number, or a word such as 'quorum'", (value) => Number.isInteger(value) || typeof value === 'string');
const RELATIONS: unknown[] = ['==', '>', '>=', '<', '<='];

const QUORUMS = ['r', 'pr', 'w', 'pw', 'dw', 'sloppy'] as const;
export const TYPE_OPTIONS = [
  ...['data', 'strict', 'ordered', 'separator', 'n', 'precision', 'lastWriteWins', 'repairBlocking', 'disableWins'],
  ...['requestTimeoutMs', 'ttlMs', 'requestRate', 'bytesMax', 'feed', 'feedRetentionMs', 'indexes', ...QUORUMS],
];

// An entry "METHOD.PARAMETER" overrides that of the parameter. A parameter without an entry fails the import.
const CHECKS: Record<string, Check> = {
  ...each('key name element topic pattern message service method', KEY),
  ...each('prefix keyPrefix collection', filled(KEY, 'no such filter')),
  ...each('start after end', filled(KEY, 'no such bound')),
  ...each('gte gt lte lt', filled(term, 'no such bound')),
  ...each('context ifMatch', defined(TEXT, 'an unconditional write')), // a missing key may have the context ''
  ...each('ifAbsent ifExists', defined(FLAG, 'an unconditional write')),
  ...each('type index holder path user password caFile certFile keyFile data separator program', TEXT),
  ...each('keepTtl reverse asText fromNow follow exactlyOnce enabled acknowledge estimate sloppy', FLAG),
  ...each('strict ordered feed lastWriteWins repairBlocking disableWins', FLAG),
  ...each('r pr w pw dw n', COUNT),
  ...each('lock.ttlMs group.ttlMs attemptTimeoutMs Client.timeoutMs requestTimeoutMs feedRetentionMs', PERIOD),
  ...each(
    'change work merge onPosition',
    kind('a function', (value) => typeof value === 'function'),
  ),
  ...each(
    'precision requestRate bytesMax member',
    number('an integer of 0 or more', (n) => Number.isInteger(n) && n >= 0),
  ),
  ...each('nodes poolSize keysPage.limit rangePage.limit queryPage.limit membersPage.limit', POSITIVE),
  addresses: (name, value) => (typeof value === 'string' ? value.split(',') : listOf(TEXT)(name, value)),
  amount: kind('a finite number', (value) => Number.isFinite(value) || typeof value === 'bigint'),
  argument: VALUE,
  bucket: kind('a bucket', (value) => 'putMany' in Object(value)),
  by: kind('an integer', (value) => Number.isInteger(value) || typeof value === 'bigint'),
  codec: kind('a codec', (value) => 'contentType' in Object(value)),
  count: number('an integer of 0 or more, or Infinity', (n) => n >= 0 && Math.floor(n) === n),
  cursor: nullable(TEXT),
  'deletePrefix.prefix': kind('a string or bytes that is not empty', (value) => isKey(value) && (value as string).length > 0),
  elements: listOf(KEY),
  equal: defined(oneOrListOf(term), 'no such filter'),
  expiresAt: kind('a valid Date', (value) => types.isDate(value) && !Number.isNaN(value.getTime())),
  idempotencyKey: kind('a string that is not empty', (value) => typeof value === 'string' && value !== ''),
  indexes: listOf(TEXT),
  'insert.prefix': KEY,
  items: listOf(pair),
  keys: listOf(KEY),
  limit: number('an integer of 0 or more', (n) => n >= 0 && Math.floor(n) === n),
  metadata: nullable(termsByName),
  onlyIf: filled(typeCondition, 'an unconditional change'),
  'onlyIf.ttlMs': oneOrListOf(TTL),
  patch: kind('a Patch, an array of operations or an object', (value) => ['Object', 'Array'].includes(kindOf(value))),
  'poll.waitMs': number('a finite number of milliseconds', (ms) => ms >= 0 && ms < Infinity),
  position: nullable(TEXT),
  queue: optional(filled(TEXT, 'all messages')),
  quorums: (name, value) => optionsOf(QUORUMS)(name, value),
  reader: kind('a string', (value) => isKey(value) || Number.isInteger(value)),
  relation: kind('==, >, >=, < or <=', (value) => RELATIONS.includes(value)),
  signal: kind('an AbortSignal', (value) => 'aborted' in Object(value)),
  timeoutMs: number('a number of milliseconds above 0', (ms) => ms > 0),
  ttlMs: TTL,
  value: VALUE,
  waitMs: number('a number of milliseconds, or Infinity', (ms) => !Number.isNaN(ms)),
  where: filled(termsByName, 'an index of one field'),
};

function checkOf(method: string, name: string): Check {
  const check = CHECKS[`${method}.${name}`] ?? CHECKS[name];
  if (!check) throw new Error(`the parameter ${name} has no check`);
  return check;
}

/**
 * A list names options, and a string one argument. "key?" is optional, "...elements" takes all arguments, and
 * "value:key" is a value that is checked like a key.
 */
type Parameter = string | readonly string[];

/** Returns a function that checks a method's arguments, and returns those to use. */
export function checker(method: string, ...parameters: Parameter[]): (args: unknown[]) => unknown[] {
  const [first] = parameters;
  if (typeof first === 'string' && first.startsWith('...')) {
    const check = checkOf(method, first.slice(3));
    return (args) => check(first.slice(3), args) as unknown[];
  }
  const checks = parameters.map((parameter) => parameterCheck(method, parameter));
  return (args) => {
    const isArrayCallback = args.length === 3 && typeof args[1] === 'number' && Array.isArray(args[2]); // as in keys.map
    const hasExtra = args.slice(checks.length).some((extra) => extra !== undefined) && !isArrayCallback;
    if (hasExtra) throw tooManyArguments(method, parameters);
    return checks.map((check, i) => check(args[i]));
  };
}

function parameterCheck(method: string, parameter: Parameter): (value: unknown) => unknown {
  if (typeof parameter === 'string') {
    const [name, like = name] = parameter.replace('?', '').split(':');
    const check = parameter.endsWith('?') ? optional(checkOf(method, like)) : checkOf(method, like);
    return (value) => check(name, value);
  }
  const check = optional(optionsOf(parameter, method));
  return (value) => check('the options', value);
}

function tooManyArguments(method: string, parameters: Parameter[]): TypeError {
  const names = parameters.map((parameter) => (typeof parameter === 'string' ? parameter.split(':')[0] : 'options'));
  const signature = `${method}(${names.join(', ')})`;
  const advice = signature === 'set(key)' ? '. It returns a set of elements: to store a value, use put' : '';
  return new TypeError(`too many arguments for ${signature}${advice}`);
}

/** Makes a method check its arguments. An async method then rejects, and any other throws. */
export function checked(...parameters: Parameter[]) {
  return <Method extends (...args: never[]) => unknown>(method: Method, context: { name: string | symbol }): Method => {
    const check = checker(String(context.name), ...parameters);
    const isAsync = kindOf(method) === 'AsyncFunction';
    return function (this: unknown, ...args: unknown[]) {
      try {
        return Reflect.apply(method, this, check(args));
      } catch (error) {
        if (isAsync) return Promise.reject(error);
        throw error;
      }
    } as unknown as Method;
  };
}
