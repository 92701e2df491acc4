// Requests to the node that served the page. The types of its answers are in api.ts.

import { explained } from "./codes";

/** Events of `document`: the user has changed something; the node wants a login. */
export const CHANGED = "highwater:changed";
export const LOGGED_OUT = "highwater:logged-out";

export const SESSION = "../v1/session";

/** How long a request that only reads may take, in ms. */
const TIMEOUT = 20_000;

/** The node's answer to a request that it has rejected. */
export class Rejection extends Error {
  constructor(
    readonly status: number,
    message: string,
  ) {
    super(message);
  }
}

let csrfToken: string | null = null;

export function setCsrfToken(token: string | null) {
  csrfToken = token;
}

export function messageOf(error: unknown): string {
  if (error instanceof TypeError || (error instanceof DOMException && error.name === "TimeoutError")) {
    return `The node at ${location.host} does not answer. Every other node of the cluster has a console, too.`;
  }
  return explained(error instanceof Error ? error.message : String(error));
}

/** Like `fetch`, but throws unless the node has accepted the request. */
export async function request(address: string, options: RequestInit): Promise<Response> {
  const response = await fetch(address, options);
  if (response.ok) return response;
  if (response.status === 401 && address !== SESSION) document.dispatchEvent(new Event(LOGGED_OUT));
  const body = await response.json().catch(() => ({}));
  throw new Rejection(response.status, body.message ?? `The node answered with status ${response.status}.`);
}

export async function get<T>(address: string, signal?: AbortSignal): Promise<T> {
  const signals = [AbortSignal.timeout(TIMEOUT), ...(signal ? [signal] : [])];
  return (await request(address, { signal: AbortSignal.any(signals) })).json();
}

/** Changes something, and lets the page load its data again. A body that is text is JSON already. */
export async function send<T>(
  method: "POST" | "PUT" | "DELETE",
  address: string,
  body: object | string = {},
): Promise<T> {
  const headers = { "Content-Type": "application/json", ...(csrfToken && { "X-CSRF-Token": csrfToken }) };
  const response = await request(address, {
    method,
    headers,
    body: typeof body === "string" ? body : JSON.stringify(body),
  });
  if (address !== SESSION) document.dispatchEvent(new Event(CHANGED));
  return response.status === 204 ? (undefined as T) : response.json();
}
