// One record: a line that opens to its key, headers and value.

import { useMemo, useState } from "preact/hooks";
import type { Record as AnyRecord } from "../api";
import { size, time, UNKNOWN } from "../format";
import { get, messageOf, request } from "../request";
import { link, queryText } from "../router";
import { SchemaLink } from "../schemas/ids";
import { Icon } from "../ui/icon";
import { Badge, Notice } from "../ui/parts";
import { beginning, bytesOf, type Content, contentOf, dump, integerOf } from "./bytes";
import { indented, isJson } from "./json";
import { PREVIEW_BYTES, topicAddress } from "./query";

/** Letters of a key or value in the closed line. */
const LINE_LENGTH = 300;
/** The most of a value that the page shows. A download has all of it. */
const SHOWN_BYTES = 256 * 1024;

/** A record that was requested as text. It has neither `value_text` nor `value_base64` if it is a tombstone. */
export type KafkaRecord = Omit<AnyRecord, "key" | "value"> & { key?: string | null };

const keyOf = ({ key, key_base64 }: KafkaRecord) => contentOf(key, key_base64);

/** Returns text, or bytes in hex with the integer that they may be. */
function described(content: Content, length: number): string {
  const integer = integerOf(content);
  return beginning(content, length) + (integer ? ` (${integer.value} as ${integer.type})` : "");
}

/** A key or value in the closed line, which has room for only the leading zeros of an integer in hex. */
function Brief({ content }: { content: Content }) {
  const integer = integerOf(content);
  return (
    <>
      {typeof content !== "string" && <Badge>{integer?.type ?? "hex"}</Badge>}
      {integer?.value ?? beginning(content, LINE_LENGTH)}
    </>
  );
}

/** Loads the beginning of a value that was cut. */
async function loadValue({ topic, partition, offset, value_schema }: KafkaRecord): Promise<Uint8Array> {
  const address = `${topicAddress(topic)}/partitions/${partition}/records`;
  if (!value_schema) {
    const response = await request(`${address}/${offset}/value`, {});
    return new Uint8Array((await response.arrayBuffer()).slice(0, SHOWN_BYTES));
  }
  const query = queryText({ from: offset, max: 1, as: "schema_text", preview: SHOWN_BYTES });
  const [again] = (await get<{ records: KafkaRecord[] }>(address + query)).records;
  if (again?.offset !== offset) throw new Error("The topic no longer has this record.");
  if (again.value_text === undefined) throw new Error(again.value_error);
  return bytesOf(again.value_text);
}

function Value({ record, content }: { record: KafkaRecord; content: Content }) {
  const { topic, partition, offset, value_bytes, value_schema } = record;
  const isText = typeof content === "string";
  const [bytes, setBytes] = useState(() => bytesOf(content));
  const [error, setError] = useState("");
  const total = value_bytes ?? bytes.length;
  const isCut = bytes.length < total;
  const text = useMemo(() => new TextDecoder("utf-8", { ignoreBOM: true }).decode(bytes), [bytes]);
  const forms = useMemo(
    () => (value_schema ? ["JSON", "Text"] : isJson(text, isCut) ? ["JSON", "Text", "Hex"] : ["Text", "Hex"]),
    [text, isCut, value_schema],
  );
  const [chosen, setChosen] = useState(isText ? "JSON" : "Hex");
  const form = forms.includes(chosen) ? chosen : "Text";
  const shown = useMemo(
    () => (form === "JSON" ? indented(text) : form === "Hex" ? dump(bytes) : text),
    [form, text, bytes],
  );
  const address = `${topicAddress(topic)}/partitions/${partition}/records/${offset}/value`;
  const unfold = () => loadValue(record).then(setBytes, (error) => setError(messageOf(error)));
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
          {!isCut && isText && isSecureContext && (
            <button type="button" class="small" onClick={() => navigator.clipboard.writeText(text)}>
              Copy
            </button>
          )}
          <a href={address} download={`${topic}-${partition}-${offset}`}>
            {value_schema ? "Download as stored" : "Download"}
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

/** `origin` is the topic in whose context the ids of the schemas are. */
type DetailsProps = { record: KafkaRecord; origin?: string };

function Details({ record, value, origin = record.topic }: DetailsProps & { value?: Content }) {
  const { topic, partition, offset, headers = [], key_schema, value_schema } = record;
  const lines = headers.map(([name, value]) => {
    const content = typeof value === "object" && value ? contentOf(null, value.base64) : contentOf(value);
    const length = typeof content === "string" ? 4 * PREVIEW_BYTES : LINE_LENGTH;
    return content === undefined ? name : `${name}: ${described(content, length)}`;
  });
  const key = keyOf(record);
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
        <dd>
          {key === undefined ? (
            <span class="muted">none</span>
          ) : key ? (
            <code>{described(key, PREVIEW_BYTES)}</code>
          ) : (
            <Badge>empty</Badge>
          )}
        </dd>
        {(key_schema || value_schema) && (
          <>
            <dt>Schema</dt>
            <dd class="fields">
              {key_schema && <SchemaLink part="key" topic={origin} {...key_schema} />}
              {value_schema && <SchemaLink part="value" topic={origin} {...value_schema} />}
            </dd>
          </>
        )}
        {lines.length > 0 && (
          <>
            <dt>Headers</dt>
            <dd>
              <code>{beginning(lines.join("\n"), 4 * PREVIEW_BYTES)}</code>
            </dd>
          </>
        )}
      </dl>
      {record.key_error && <Notice tone="warning">{record.key_error}</Notice>}
      {record.value_error && <Notice tone="warning">{record.value_error}</Notice>}
      {value !== undefined && <Value record={record} content={value} />}
    </div>
  );
}

export function RecordDetails({ record, origin }: DetailsProps) {
  return <Details record={record} origin={origin} value={contentOf(record.value_text, record.value_base64)} />;
}

/** The titles above a list of `RecordLine`s. */
export function RecordTitles() {
  return (
    <div class="record-line record-titles" aria-hidden="true">
      <span />
      <span>Time</span>
      <span class="record-partition">Partition</span>
      <span class="record-offset">Offset</span>
      <span>Key</span>
      <span>Value</span>
    </div>
  );
}

export function RecordLine({ record, isOpen, toggle }: { record: KafkaRecord; isOpen: boolean; toggle: () => void }) {
  const { partition, offset, timestamp, value_bytes } = record;
  const [key, value] = useMemo(() => [keyOf(record), contentOf(record.value_text, record.value_base64)], [record]);
  return (
    <li class="record">
      <button type="button" class="record-line" aria-expanded={isOpen} onClick={toggle}>
        <Icon name="open" />
        <time>{time(timestamp, true)}</time>
        <span class="record-partition">{partition}</span>
        <span class="record-offset">{offset}</span>
        <code class="record-key">
          {key === undefined ? <span class="muted">{UNKNOWN}</span> : <Brief content={key} />}
          {record.key === "" && <Badge>empty</Badge>}
        </code>
        <code class="record-value">
          {value === undefined && <Badge>tombstone</Badge>}
          {record.value_error && <Badge tone="warning">not decoded</Badge>}
          {value_bytes && <Badge tone="accent">{size(value_bytes)}</Badge>}
          {value !== undefined && <Brief content={value} />}
        </code>
      </button>
      {isOpen && <Details record={record} value={value} />}
    </li>
  );
}
