// One record: a line that opens to its key, headers and value.

import { useMemo, useState } from "preact/hooks";
import { messageOf, request } from "../api";
import { size, time, UNKNOWN } from "../format";
import { link } from "../router";
import { Icon } from "../ui/icon";
import { Badge, Notice } from "../ui/parts";
import { indented, isJson } from "./json";
import { PREVIEW_BYTES, topicAddress } from "./query";

/** Letters of a key or value in the closed line. */
const LINE_LENGTH = 300;
/** The most of a value that the page shows. A download has all of it. */
const SHOWN_BYTES = 256 * 1024;

/** A record as the node sends it. It has neither `value_text` nor `value_base64` if it is a tombstone. */
export type KafkaRecord = {
  topic: string;
  partition: number;
  offset: string;
  timestamp: number;
  key?: string | null;
  key_base64?: string;
  value_text?: string;
  value_base64?: string;
  /** The size of a value that was cut. */
  value_bytes?: number;
  headers?: [string, string | null | { base64: string }][];
};

const fromBase64 = (text: string) => Uint8Array.from(atob(text), (letter) => letter.charCodeAt(0));
const hex = (bytes: Uint8Array) => Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join(" ");
const cut = (text: string, length: number) => (text.length > length ? `${text.slice(0, length)}…` : text);
/** Shows the beginning of bytes that are not text. Base64 has groups of four letters. */
const binary = (base64: string, length: number) => cut(hex(fromBase64(base64.slice(0, 4 * length))), length);

function dump(bytes: Uint8Array): string {
  return Array.from({ length: Math.ceil(bytes.length / 16) }, (_, line) => {
    const part = bytes.subarray(line * 16, line * 16 + 16);
    const letters = String.fromCharCode(...part).replace(/[^ -~]/g, ".");
    return `${(line * 16).toString(16).padStart(6, "0")}  ${hex(part).padEnd(47)}  ${letters}`;
  }).join("\n");
}

function keyOf({ key, key_base64 }: KafkaRecord, length: number): string | undefined {
  return key_base64 === undefined ? (key == null ? undefined : cut(key, length)) : binary(key_base64, length);
}

function Value({ record }: { record: KafkaRecord }) {
  const { topic, partition, offset, value_text, value_base64, value_bytes } = record;
  const [bytes, setBytes] = useState(() =>
    value_base64 === undefined ? new TextEncoder().encode(value_text) : fromBase64(value_base64),
  );
  const [error, setError] = useState("");
  const total = value_bytes ?? bytes.length;
  const isCut = bytes.length < total;
  const text = useMemo(() => new TextDecoder("utf-8", { ignoreBOM: true }).decode(bytes), [bytes]);
  const forms = useMemo(() => (isJson(text, isCut) ? ["JSON", "Text", "Hex"] : ["Text", "Hex"]), [text, isCut]);
  const [chosen, setChosen] = useState(value_base64 === undefined ? "JSON" : "Hex");
  const form = forms.includes(chosen) ? chosen : "Text";
  const shown = useMemo(
    () => (form === "JSON" ? indented(text) : form === "Hex" ? dump(bytes) : text),
    [form, text, bytes],
  );
  const address = `${topicAddress(topic)}/partitions/${partition}/records/${offset}/value`;
  const unfold = () =>
    request(address, {})
      .then(async (response) => setBytes(new Uint8Array((await response.arrayBuffer()).slice(0, SHOWN_BYTES))))
      .catch((error) => setError(messageOf(error)));
  return (
    <>
      <div class="toolbar">
        <div class="switch">
          {forms.map((name) => (
            <button key={name} type="button" class="small" aria-pressed={name === form} onClick={() => setChosen(name)}>
              {name}
            </button>
          ))}
        </div>
        <span class="muted">{isCut ? `The first ${size(bytes.length)} of ${size(total)}` : size(total)}</span>
        <div class="buttons">
          {isCut && bytes.length < SHOWN_BYTES && (
            <button type="button" class="small" onClick={unfold}>
              Show {total > SHOWN_BYTES ? size(SHOWN_BYTES) : "all"}
            </button>
          )}
          {!isCut && value_base64 === undefined && isSecureContext && (
            <button type="button" class="small" onClick={() => navigator.clipboard.writeText(text)}>
              Copy
            </button>
          )}
          <a href={address} download={`${topic}-${partition}-${offset}`}>
            Download
          </a>
        </div>
      </div>
      {error && <Notice>{error}</Notice>}
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it */}
      <pre tabIndex={0} class={form === "Hex" ? "hex" : undefined}>
        {shown}
      </pre>
    </>
  );
}

const isTombstone = (record: KafkaRecord) => record.value_text === undefined && record.value_base64 === undefined;

function Details({ record }: { record: KafkaRecord }) {
  const { topic, partition, offset, headers = [] } = record;
  const lines = headers.map(([name, value]) => {
    const text = typeof value === "object" && value ? binary(value.base64, LINE_LENGTH) : value;
    return text === null ? name : `${name}: ${text}`;
  });
  const key = keyOf(record, PREVIEW_BYTES);
  return (
    <div class="record-details">
      <dl>
        <dt>Position</dt>
        <dd>
          <a href={link(["topics", topic, "messages"], { start: "offset", at: offset, partition })}>
            partition {partition}, offset {offset}
          </a>
        </dd>
        <dt>Key</dt>
        <dd>{key === undefined ? <span class="muted">none</span> : key ? <code>{key}</code> : <Badge>empty</Badge>}</dd>
        {lines.length > 0 && (
          <>
            <dt>Headers</dt>
            <dd>
              <code>{cut(lines.join("\n"), 4 * PREVIEW_BYTES)}</code>
            </dd>
          </>
        )}
      </dl>
      {!isTombstone(record) && <Value record={record} />}
    </div>
  );
}

export function RecordLine({ record, onOpen }: { record: KafkaRecord; onOpen: () => void }) {
  const [isOpen, setOpen] = useState(false);
  const { partition, offset, timestamp, value_text = "", value_base64, value_bytes } = record;
  const toggle = () => {
    if (!isOpen) onOpen();
    setOpen(!isOpen);
  };
  return (
    <li class="record">
      <button type="button" class="record-line" aria-expanded={isOpen} onClick={toggle}>
        <Icon name="open" />
        <time>{time(timestamp, true)}</time>
        <span class="record-partition">{partition}</span>
        <span class="record-offset">{offset}</span>
        <code class="record-key">
          {keyOf(record, LINE_LENGTH) ?? <span class="muted">{UNKNOWN}</span>}
          {record.key === "" && <Badge>empty</Badge>}
        </code>
        <code class="record-value">
          {isTombstone(record) && <Badge>tombstone</Badge>}
          {value_bytes && <Badge tone="accent">{size(value_bytes)}</Badge>}
          {value_base64 === undefined ? cut(value_text, LINE_LENGTH) : binary(value_base64, LINE_LENGTH)}
        </code>
      </button>
      {isOpen && <Details record={record} />}
    </li>
  );
}
