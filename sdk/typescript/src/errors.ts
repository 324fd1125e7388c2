// The errors that callers see, and how they follow from a member's answer.

/** The base of all errors. A write that throws one had no effect, unless it is MaybeApplied or BatchError. */
export class RingdError extends Error {
  override name = 'RingdError';
  /** The HTTP status, or 0 if there was no answer. */
  status = 0;
  /** The part of the request that is wrong, or a reason such as "no_bucket_type". */
  field = '';
  /** For how long an overloaded member has asked to be left alone. */
  retryAfterMs = 0;
}

/** The request is wrong or too large, and would be refused again. */
export class InvalidRequest extends RingdError {
  override readonly name = 'InvalidRequest';
}

/** The login has failed, or a grant is missing. */
export class Denied extends RingdError {
  override readonly name = 'Denied';
}

/** There is no such bucket type or service, or no value to patch. */
export class NotFound extends RingdError {
  override readonly name = 'NotFound';
}

/** A condition of the write does not hold. */
export class ConditionFailed extends RingdError {
  override readonly name = 'ConditionFailed';
}

/** Other writes kept coming first, or a bucket type exists with other options. */
export class Conflict extends RingdError {
  override readonly name = 'Conflict';
}

/** Members were down or overloaded for too long. The request had no effect. */
export class Unavailable extends RingdError {
  override readonly name = 'Unavailable';
}

/** The write may have been applied, or may still be. Repeating the call may apply it twice. */
export class MaybeApplied extends RingdError {
  override readonly name = 'MaybeApplied';
  /** If the write had one, repeat the call with it to learn the outcome. */
  idempotencyKey?: string;
}

/** The method of a service has returned an error. */
export class ServiceError extends RingdError {
  override readonly name = 'ServiceError';
  code = '';
}

/** A key has several different values, and its bucket has no merge function. */
export class SiblingsError extends RingdError {
  override readonly name = 'SiblingsError';
}

/** The bucket's codec can't decode a stored value. */
export class DecodeError extends RingdError {
  override readonly name = 'DecodeError';
  key: string | Uint8Array = '';
}

/** A lock's lease has ended before its release, so somebody else may have held the lock meanwhile. */
export class LockLost extends RingdError {
  override readonly name = 'LockLost';
}

/** Some items of a batch have failed. The others have succeeded. */
export class BatchError extends RingdError {
  override readonly name = 'BatchError';
  /** For each item, in their order: its result, or its RingdError. */
  results: unknown[] = [];
}

/** What the error of one attempt proves. It is not a field, because callers would take it for the call's outcome. */
interface Evidence {
  /** This attempt was not sent, or a member has refused it. */
  wasRefused: boolean;
  /** No member has said that neither this attempt nor an earlier one was applied. */
  maybeApplied: boolean;
  /** A member has said that a retry is useless. */
  isLasting?: boolean;
}

const evidence = new WeakMap<RingdError, Evidence>();

export function evidenceOf(error: RingdError): Evidence {
  return evidence.get(error) ?? { wasRefused: false, maybeApplied: true }; // a proxy's answer proves nothing
}

/** A connection has failed or timed out. */
export class NoAnswer extends Unavailable {
  constructor(origin: string, cause: Error, wasSent: boolean) {
    super(`${origin}: ${cause}`, { cause });
    evidence.set(this, { wasRefused: !wasSent, maybeApplied: true });
  }
}

/** Returns a RingdError, and throws anything else again. */
export function expected(error: unknown): RingdError {
  if (error instanceof RingdError) return error;
  throw error;
}

/** The field "error" of an answer. */
export interface Problem {
  code: string;
  message: string;
  field?: string;
  service_code?: string;
  /** Only a member sends it. */
  maybe_applied?: unknown;
  lasting?: boolean;
}

const CLASS_OF_STATUS: Record<number, typeof RingdError> = {
  401: Denied,
  403: Denied,
  404: NotFound,
  408: Unavailable,
  409: Conflict,
  412: ConditionFailed,
  429: Unavailable,
};
// An error in a batch or a stream has no status. No item of a batch has a condition, so "precondition" is a lost race.
const STATUS_OF_CODE: Record<string, number> = {
  usage: 400,
  denied: 403,
  not_found: 404,
  precondition: 409,
  unavailable: 503,
  unknown: 504,
};

/** The result describes one attempt, not the whole call. */
export function errorOfProblem(problem: Problem, status = STATUS_OF_CODE[problem.code] ?? 500): RingdError {
  const error = errorOfStatus(problem, status);
  if (typeof problem.maybe_applied === 'boolean') {
    const wasRefused = problem.code !== 'unknown';
    evidence.set(error, { wasRefused, maybeApplied: problem.maybe_applied, isLasting: problem.lasting });
  }
  return error;
}

function errorOfStatus(problem: Problem, status: number): RingdError {
  if (status === 422 && problem.code === 'failed') {
    return Object.assign(new ServiceError(problem.message), { status, code: problem.service_code ?? '' });
  }
  const ErrorClass = status >= 500 ? Unavailable : (CLASS_OF_STATUS[status] ?? InvalidRequest);
  return Object.assign(new ErrorClass(problem.message), { status, field: problem.field ?? '' });
}

export function errorOfResponse(status: number, body: Buffer, retryAfter?: string): RingdError {
  let error: RingdError;
  try {
    error = errorOfProblem(JSON.parse(body.toString()).error, status);
  } catch {
    // A proxy has answered, or the request was a HEAD.
    error = errorOfProblem({ code: '', message: `HTTP status ${status} ${body.subarray(0, 200)}`.trim() }, status);
  }
  error.retryAfterMs = 1000 * (Number(retryAfter) || 0);
  return error;
}
