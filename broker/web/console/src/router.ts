// The place in the console. It is kept after the `#` of the address, so that names and search texts reach no proxy's log.

import { useEffect, useState } from "preact/hooks";

export type Route = { path: string[]; query: URLSearchParams };
export type Query = Record<string, string | string[] | number | undefined>;

/** Returns `?a=1&b=2` without the empty values, or nothing. A list repeats its name. */
export function queryText(query: Query): string {
  const pairs = Object.entries(query).flatMap(([name, values]) => [values].flat().map((value) => [name, value]));
  const given = pairs.filter(([, value]) => value !== undefined && value !== "");
  const text = new URLSearchParams(given.map(([name, value]) => [String(name), String(value)])).toString();
  return text && `?${text}`;
}

export function link(path: string[], query: Query = {}): string {
  return `#/${path.map(encodeURIComponent).join("/")}${queryText(query)}`;
}

export function go(path: string[], query: Query = {}) {
  location.hash = link(path, query);
}

function decode(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}

function current(): Route {
  const [, path = "", query = ""] = /^#?\/?([^?]*)\??(.*)$/.exec(location.hash) ?? [];
  return { path: path.split("/").map(decode), query: new URLSearchParams(query) };
}

export function useRoute(): Route {
  const [route, setRoute] = useState(current);
  useEffect(() => {
    const update = () => setRoute(current());
    addEventListener("hashchange", update);
    update();
    return () => removeEventListener("hashchange", update);
  }, []);
  return route;
}

/** Like `useState`, for a value that is kept in the address without a new entry in the browser's history. */
export function useParameter(name: string): [string, (value: string) => void] {
  const value = useRoute().query.get(name) ?? "";
  const set = (changed: string) => {
    const { path, query } = current();
    history.replaceState(history.state, "", link(path, { ...Object.fromEntries(query), [name]: changed }));
    dispatchEvent(new HashChangeEvent("hashchange"));
  };
  return [value, set];
}

/** Returns what `keep` has stored with the current entry of the browser's history. */
export function kept<T>(name: string): T | undefined {
  return history.state?.[name];
}

/** Stores a part of the view with the current entry of the browser's history, so that Back and a reload find it. */
export function keep(name: string, value: unknown) {
  try {
    history.replaceState({ ...history.state, [name]: value }, "");
  } catch {
    // Browsers limit how often a page may do this. The page works without it.
  }
}

/** Like `useState`, for a value that survives Back and a reload. Without a name, it does not. */
export function useKept<T>(name: string | undefined, initial: T): [T, (value: T) => void] {
  const [state, setState] = useState<{ name?: string; value: T }>();
  const set = (value: T) => {
    if (name) keep(name, value);
    setState({ name, value });
  };
  const own = state?.name === name ? state?.value : undefined;
  return [(name ? kept<T>(name) : undefined) ?? own ?? initial, set];
}
