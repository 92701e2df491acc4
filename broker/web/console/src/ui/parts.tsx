// Small parts that all pages use.

import { type ComponentChildren, createContext } from "preact";
import { useContext, useEffect } from "preact/hooks";
import { explained } from "../codes";
import { time } from "../format";
import type { Loaded } from "../load";
import { link } from "../router";
import { Icon } from "./icon";

export type Children = { children?: ComponentChildren };
export type Tone = "good" | "warning" | "bad" | "accent" | "plain";

/** The top of a page. `children` are its buttons. */
export function Heading(props: { title: string; parent?: string; about?: ComponentChildren } & Children) {
  const { title, parent, about, children } = props;
  useEffect(() => {
    document.title = `${title} · Highwater`;
  }, [title]);
  return (
    <div class="heading">
      <div>
        {parent && (
          <a class="parent" href={link([parent.toLowerCase()])}>
            {parent}
          </a>
        )}
        <h1>{title}</h1>
        {about && <p class="muted">{about}</p>}
      </div>
      {children && <div class="buttons">{children}</div>}
    </div>
  );
}

export function Card({ title, aside, children }: { title?: string; aside?: ComponentChildren } & Children) {
  return (
    <section class="card">
      {title && (
        <div class="card-heading">
          <h2>{title}</h2>
          {aside}
        </div>
      )}
      {children}
    </section>
  );
}

export function Badge({ tone = "plain", children }: { tone?: Tone } & Children) {
  return <span class={`badge ${tone}`}>{children}</span>;
}

export function Notice({ tone = "bad", children }: { tone?: Tone } & Children) {
  return (
    <div class={`notice ${tone}`} role={tone === "bad" ? "alert" : "status"}>
      <Icon name={tone === "good" ? "good" : "warning"} />
      <div>{children}</div>
    </div>
  );
}

/** A message of the node, which has commands in backticks. */
export function Sentence({ text }: { text: string }) {
  return <p>{text.split(/`([^`]*)`/).map((part, index) => (index % 2 ? <code key={part}>{part}</code> : part))}</p>;
}

/** What the node says about a change, before it is made. */
export function Warnings({ of }: { of: string[] }) {
  return (
    <>
      {of.map((warning) => (
        <Notice key={warning} tone="warning">
          <Sentence text={warning} />
        </Notice>
      ))}
    </>
  );
}

/** Whether the answer that a part of the page shows is incomplete or out of date. */
const InDoubt = createContext(false);

/** Stands for a list without rows. It claims that there are none only if the answer is whole. */
export function Empty({ children }: Children) {
  return (
    <p class="empty">
      {useContext(InDoubt) ? "Nothing can be shown: the list may be incomplete, as the notice above says." : children}
    </p>
  );
}

/** Shows an answer with what is missing from it, or why there is none. */
export function Answer<T extends object>(props: { of: Loaded<T>; children: (data: T) => ComponentChildren }) {
  const { data, time: arrived, error } = props.of;
  const missing = (data as { missing?: string[] } | undefined)?.missing ?? [];
  return (
    <>
      {error && (
        <Notice>
          <Sentence text={error} />
          {data && <p class="outdated">This is the last answer that arrived{arrived && `, at ${time(arrived)}`}.</p>}
        </Notice>
      )}
      {missing.length > 0 && <Notice tone="warning">This page is incomplete: {explained(missing.join("; "))}</Notice>}
      {data ? (
        <InDoubt.Provider value={!!error || missing.length > 0}>{props.children(data)}</InDoubt.Provider>
      ) : (
        !error && <p class="empty loading">Loading…</p>
      )}
    </>
  );
}

/** A row of figures, each with its name. Those that are `false` are left out. */
export function Figures({ of }: { of: Record<string, ComponentChildren> }) {
  return (
    <dl class="figures">
      {Object.entries(of)
        .filter(([, value]) => value !== false)
        .map(([name, value]) => (
          <div key={name}>
            <dt>{name}</dt>
            <dd>{value}</dd>
          </div>
        ))}
    </dl>
  );
}

export function Tabs({ path, names, current }: { path: string[]; names: string[]; current: string }) {
  if (names.length === 0) return null;
  return (
    <nav class="tabs" aria-label="Parts of this page">
      {names.map((name) => (
        <a
          key={name}
          href={link([...path, name.toLowerCase()])}
          aria-current={name.toLowerCase() === current && "page"}
        >
          {name}
        </a>
      ))}
    </nav>
  );
}

export function Filter({ label, value, onInput }: { label: string; value: string; onInput: (text: string) => void }) {
  return (
    <input
      type="search"
      aria-label={label}
      placeholder={label}
      value={value}
      onInput={(event) => onInput(event.currentTarget.value)}
    />
  );
}

export function Toggle({ label, value, onInput }: { label: string; value: string; onInput: (text: string) => void }) {
  return (
    <label class="check">
      <input type="checkbox" checked={!!value} onInput={(event) => onInput(event.currentTarget.checked ? "1" : "")} />
      {label}
    </label>
  );
}

/** A bar beside a figure that says the same. */
export function Bar({ part, tone = "plain", children }: { part: number; tone?: Tone } & Children) {
  return (
    <span class="measure">
      <span>{children}</span>
      <span class={`bar ${tone}`}>
        <span style={{ width: `${Math.min(1, part || 0) * 100}%` }} />
      </span>
    </span>
  );
}

export function Name({ path, children }: { path: string[] } & Children) {
  return (
    <a class="name" href={link(path)}>
      {children ?? path[1]}
    </a>
  );
}
