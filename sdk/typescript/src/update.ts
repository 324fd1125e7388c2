// What the function of an update returns to delete its key.
import { isDeepStrictEqual } from 'node:util';
import type { Codec } from './encoding.js';

/** The function of an update returns it to delete the key. */
export const DELETE: unique symbol = Symbol('ringd.DELETE');

let hasWarned = false;

/** Checks a function that has returned nothing. If it has changed its argument, it has only forgotten to return that. */
export function checkImplicitDeletion<V>(codec: Codec<V>, stored: V, argument: V): void {
  if (!isDeepStrictEqual(argument, stored) && Buffer.compare(codec.encode(argument), codec.encode(stored)) !== 0) {
    throw new TypeError('the function of update has changed its argument, but returned nothing: return the value, or DELETE');
  }
  if (hasWarned) return;
  hasWarned = true;
  process.emitWarning('ringd: deleting a key by returning nothing to update is deprecated: return DELETE', 'DeprecationWarning');
}
