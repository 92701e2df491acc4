// Keeps the answer of a route up to date.

import { useEffect, useState } from "preact/hooks";
import type { Answers } from "./api";
import { CHANGED, get, messageOf, Rejection } from "./request";
import { type Query, queryText } from "./router";

/** The last answer stays beside the error of a later request. `time` is when that answer arrived, in ms. */
export type Loaded<T> = { data?: T; time?: number; error?: string };

/**
 * Asks again `everyMs` after each answer while the page is visible, and at once after the user has changed something.
 * Without a route, it asks for nothing.
 */
export function useLoad<R extends keyof Answers>(
  route: R | false,
  query: Query = {},
  everyMs = 5000,
): Loaded<Answers[R]> {
  return useAddress(route ? `api/${route}${queryText(query)}` : "", everyMs);
}

/** Like `useLoad`, for any address. With `ifAbsent`, that is the answer in place of a 404. It must be a constant. */
export function useAddress<T>(address: string, everyMs = 5000, ifAbsent?: T): Loaded<T> {
  const [state, setState] = useState<Loaded<T> & { address?: string }>({});
  useEffect(() => {
    if (!address) return;
    let timer = 0;
    let request = new AbortController();
    const stop = () => {
      clearTimeout(timer);
      request.abort();
    };
    const load = async () => {
      stop();
      request = new AbortController();
      const { signal } = request;
      const loaded = await get<T>(address, signal).then(
        (data) => ({ data, time: Date.now(), error: undefined }),
        (error) =>
          ifAbsent && error instanceof Rejection && error.status === 404
            ? { data: ifAbsent, error: undefined }
            : { error: messageOf(error) },
      );
      if (signal.aborted) return;
      setState((old) => ({ ...(old.address === address && old), ...loaded, address }));
      timer = setTimeout(() => document.hidden || load(), everyMs);
    };
    const events = [CHANGED, "visibilitychange"];
    for (const name of events) document.addEventListener(name, load);
    load();
    return () => {
      stop();
      for (const name of events) document.removeEventListener(name, load);
    };
  }, [address, everyMs, ifAbsent]);
  return state.address === address ? state : {};
}

/** Returns what `measure` has found in each answer of the last hour since the page was opened, with its time in ms. */
export function useTrail<A, T>(answer: A, measure: (answer: A) => T): [number, T][] {
  const [trail, setTrail] = useState<[number, T][]>([]);
  // biome-ignore lint/correctness/useExhaustiveDependencies: only a new answer adds a point
  useEffect(() => {
    const now = Date.now();
    setTrail((old) => [...old.filter(([at]) => at > now - 3_600_000), [now, measure(answer)]]);
  }, [answer]);
  return trail;
}
