// The newest committed record of a key, or its history.

import { useEffect, useState } from "preact/hooks";
import type { LookupTrailer } from "../api";
import { count, number } from "../format";
import type { Loaded } from "../load";
import { messageOf, Rejection, request } from "../request";
import { type Query, queryText, useKept } from "../router";
import { Answer, Badge, Card, Notice, Sentence } from "../ui/parts";
import { type MessageQuery, PREVIEW_BYTES, topicAddress } from "./query";
import { type KafkaRecord, RecordLine, RecordTitles } from "./record";
import { recordId } from "./reread";

/** The largest number of records in a history. */
const HISTORY = 100;

type Lookup = LookupTrailer & { records: KafkaRecord[] };

/** Looks for the key as it was typed. If that fails and keys are encoded, looks for it with the topic's key schema. */
async function lookUp(topic: string, query: MessageQuery, signal: AbortSignal): Promise<Lookup> {
  const { key, base64, history, partition } = query;
  const options = { partition, max: history ? HISTORY : 1, as: "schema_text", preview: PREVIEW_BYTES };
  // `get` would give up just before a lookup that uses all its time.
  const ask = async (named: Query): Promise<Lookup> => {
    const response = await request(`${topicAddress(topic)}/lookup${queryText({ ...named, ...options })}`, { signal });
    return response.json();
  };
  if (base64) return ask({ key_base64: key });

  const asText = await ask({ key });
  if (asText.records.length > 0 || asText.uncommitted.length > 0 || !asText.encoded_keys) return asText;
  try {
    return await ask({ key, key_schema: `${topic}-key` });
  } catch (error) {
    if (!(error instanceof Rejection) || error.status >= 500) throw error;
    const advice = "The topic has binary keys: select Base64, and enter the key's bytes.";
    return { ...asText, message: `No key was found as text. ${advice} The key schema did not help: ${error.message}` };
  }
}

function Found({ lookup, isHistory }: { lookup: Lookup; isHistory: boolean }) {
  const { records, outcome, message, complete, limit_reached, scanned } = lookup;
  const [open, setOpen] = useKept("open records", isHistory ? [] : records.map(recordId));
  return (
    <>
      {!complete && <Notice tone="warning">The search is incomplete, so the key may have a newer record.</Notice>}
      {message && (
        <Notice tone="plain">
          <Sentence text={message} />
        </Notice>
      )}
      {records.length > 0 && (
        <Card>
          <div class="card-heading">
            <span class="list">
              {outcome === "deleted" && <Badge tone="warning">Deleted</Badge>}
              <span class="muted status" role="status">
                {isHistory ? count(records.length, "record") : "The newest record"} · {number(scanned)} scanned
              </span>
            </span>
          </div>
          <RecordTitles />
          <ol class="records" aria-label="Records">
            {records.map((record) => {
              const id = recordId(record);
              const isOpen = open.includes(id);
              const toggle = () => setOpen(isOpen ? open.filter((other) => other !== id) : [...open, id]);
              return <RecordLine key={id} record={record} isOpen={isOpen} toggle={toggle} />;
            })}
          </ol>
          {isHistory && limit_reached && <p class="more">There may be older records.</p>}
        </Card>
      )}
    </>
  );
}

/** Looks up a key once. Another query needs another component. */
export function KeyLookup({ topic, query }: { topic: string; query: MessageQuery }) {
  const [loaded, setLoaded] = useState<Loaded<Lookup>>({});
  // biome-ignore lint/correctness/useExhaustiveDependencies: the caller's key holds topic and query
  useEffect(() => {
    const controller = new AbortController();
    lookUp(topic, query, controller.signal).then(
      (data) => setLoaded({ data }),
      (error) => setLoaded({ error: messageOf(error) }),
    );
    return () => controller.abort();
  }, []);
  return <Answer of={loaded}>{(lookup) => <Found lookup={lookup} isHistory={!!query.history} />}</Answer>;
}
