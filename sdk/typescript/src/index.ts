export type { Bucket, InsertOptions, PageOptions, PatchOptions, QueryOptions, RangeOptions } from './bucket.js';
export type { TypeCondition, TypeOptions } from './bucket-types.js';
export { type CallOptions, Client } from './client.js';
export type { ClientOptions } from './cluster.js';
export type { Counter, DataMap, DataSet, Flag, HyperLogLog, MapValue, Register } from './data-types.js';
export { type Codec, codecs, type Key } from './encoding.js';
export type { Change, Entry, Page, Sibling, Written } from './entries.js';
export {
  BatchError,
  ConditionFailed,
  Conflict,
  DecodeError,
  Denied,
  InvalidRequest,
  LockLost,
  MaybeApplied,
  NotFound,
  RingdError,
  ServiceError,
  SiblingsError,
  Unavailable,
} from './errors.js';
export type { Group, GroupOptions } from './group.js';
export type { Lock, LockOptions } from './lock.js';
export { Patch } from './patch.js';
export type { BucketOptions, DeleteOptions, PutOptions, Quorums } from './scope.js';
export type { FeedOptions, SubscribeOptions, TopicEvent } from './streams.js';
export type { Patched, Transaction } from './transaction.js';
export { DELETE } from './update.js';
