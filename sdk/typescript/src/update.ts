// What the function of an update returns to delete its key.

/** The function of an update returns it to delete the key. */
export const DELETE: unique symbol = Symbol('ringd.DELETE');
