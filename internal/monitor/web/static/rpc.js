// Calls the member that served the page.
import { textToBase64 } from './stored.js';

const CALLS_MAX = 2; // the page must not add to the load of a member in trouble
const TIMEOUT_MS = 8000; // longer than a member waits for the others

/** session fires "unauthenticated" when the member asks for a login. */
export const session = new EventTarget();

let authorization = null;
let running = 0;
const waiting = [];

/** useLogin sends a user and a password with all further calls, until the member rejects them. */
export function useLogin(user, password) {
  authorization = `Basic ${textToBase64(`${user}:${password}`)}`;
}

/** call runs a method such as "Admin/Status". If the member refuses, the error has the HTTP status. */
export async function call(method, request = {}) {
  if (running < CALLS_MAX) running++;
  else await new Promise((resolve) => waiting.push(resolve));
  try {
    return await post(method, request);
  } finally {
    if (waiting.length > 0) waiting.shift()();
    else running--;
  }
}

async function post(method, request) {
  let response, body;
  try {
    response = await fetch(`rpc/ringd.v1.${method}`, {
      method: 'POST',
      headers: { 'Content-Type': 'application/json', ...(authorization && { Authorization: authorization }) },
      body: JSON.stringify(request),
      signal: AbortSignal.timeout(TIMEOUT_MS),
    });
    body = await response.json();
  } catch (cause) {
    throw new Error(cause.name === 'TimeoutError' ? 'The member took too long to answer.' : 'The member could not be reached.', { cause });
  }
  if (response.ok) return body;
  if (response.status === 401) {
    authorization = null;
    session.dispatchEvent(new Event('unauthenticated'));
  }
  throw Object.assign(new Error(body.message), { status: response.status });
}
