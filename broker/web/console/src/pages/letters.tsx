// The dead letters of a share group or a subscription: why each record failed, and the buttons that send them again.

import { useState } from "preact/hooks";
import type { Letter, Resent } from "../api";
import { count, time } from "../format";
import { useLoad } from "../load";
import { type KafkaRecord, RecordDetails } from "../messages/record";
import { send } from "../request";
import { link, useParameter } from "../router";
import { Action, Choice, Form, type Values } from "../ui/form";
import { Answer, Badge, Card, type Children, Name, Notice, Sentence, Toggle } from "../ui/parts";
import { type Column, numbers, Table } from "../ui/table";

const IF_GONE = [
  ["", "Leave the letter out"],
  ["copy", "Produce the letter's copy, which every group gets"],
];

const sentOf = ({ counts }: Resent) => (counts.resent ?? 0) + (counts.copied ?? 0);

function Report({ result, close }: { result: Resent; close: () => void }) {
  const { counts, unsent, stopped } = result;
  const left = (counts.needs_copy ?? 0) + (counts.impossible ?? 0) + (counts.failed ?? 0);
  return (
    <div class="form">
      <Notice tone={left > 0 || stopped ? "warning" : "good"}>
        <p>
          {count(sentOf(result), "record")} sent again
          {counts.copied ? `, ${counts.copied} of them as a copy` : ""}
          {left > 0 && `; ${count(left, "letter")} not sent`}.
        </p>
        {stopped && <Sentence text={`Stopped early: ${stopped}`} />}
      </Notice>
      {unsent.length > 0 && (
        <Card>
          <Table
            rows={unsent}
            columns={[
              { title: "Letter", cell: ({ id }) => id },
              { title: "Why not", kind: "long", cell: ({ reason }) => reason },
            ]}
            id={({ id }) => id}
            empty=""
            isShort
          />
        </Card>
      )}
      <div class="buttons">
        <button type="button" class="primary" onClick={close}>
          Done
        </button>
      </div>
    </div>
  );
}

type ResendProps = Children & { group: string; letter?: string; close: () => void; onSent?: () => void };

/** Sends one letter again, or all that wait. */
function Resend({ group, letter, close, onSent, children }: ResendProps) {
  const [result, setResult] = useState<Resent>();
  if (result) return <Report result={result} close={close} />;
  const submit = async ({ gone }: Values) => {
    const answer = await send<Resent>("POST", "api/letters", { group, letter, may_copy: gone === "copy" });
    if (sentOf(answer) > 0) onSent?.();
    setResult(answer);
  };
  return (
    <Form verb="Send" submit={submit} cancel={close}>
      {children}
      <Choice label="If the topic no longer has a record" name="gone" options={IF_GONE} />
    </Form>
  );
}

function Original({ topic, partition, offset }: Letter) {
  return (
    <a class="name" href={link(["topics", topic, "messages"], { start: "offset", at: offset, partition })}>
      {`${topic}-${partition} at ${offset}`}
    </a>
  );
}

function LetterTable({ group, letters, maySend }: { group: string; letters: Letter[]; maySend: boolean }) {
  const [sent, setSent] = useState<string[]>([]);
  const buttons = ({ id, topic, is_copy, is_kept, record }: Letter) => (
    <>
      {is_copy && (
        <Action label="Show" title={`Show letter ${id}`} look="small" onlyReads>
          {() => <RecordDetails record={record as KafkaRecord} origin={topic} />}
        </Action>
      )}
      {maySend && (
        <Action label="Send again" title={`Send again: letter ${id}`} look="small">
          {(close) => (
            <Resend group={group} letter={id} close={close} onSent={() => setSent([...sent, id])}>
              <p>
                Only {group} gets the record, with all its attempts.{!is_kept && " The letter stays in this list."}
              </p>
            </Resend>
          )}
        </Action>
      )}
    </>
  );
  const columns: Column<Letter>[] = [
    {
      title: "Why it failed",
      kind: "long",
      sort: ({ reason }) => reason,
      cell: (letter) => (
        <>
          {letter.reason} {sent.includes(letter.id) && <Badge tone="good">sent again</Badge>}
          <small>
            <Original {...letter} />
            {typeof letter.record.key === "string" && letter.record.key && ` · key ${letter.record.key.slice(0, 100)}`}
          </small>
        </>
      ),
    },
    numbers("Attempts", ({ attempts }) => attempts),
    {
      title: "Time",
      sort: ({ record }) => record.timestamp,
      cell: ({ record }) => <time>{time(record.timestamp)}</time>,
    },
    { title: "Actions", kind: "buttons", cell: buttons },
  ];
  return <Table rows={letters} columns={columns} id={({ id }) => id} empty="No dead letters wait." />;
}

/** `children` are shown if the group has no topic for letters. */
export function Letters({ group, maySend, children }: { group: string; maySend: boolean } & Children) {
  const [all, setAll] = useParameter("all");
  return (
    <Answer of={useLoad("letters", { group, all })}>
      {(answer) => {
        const { topic, letters, has_more, allowed_on_progress } = answer;
        const sendAll = maySend && (topic === null || allowed_on_progress.includes("READ")) && (
          <Action label="Send all again">
            {(close) => (
              <Resend group={group} close={close}>
                <p>
                  Only {group} gets the records of all letters that wait, also of those that were sent one by one. The
                  letters then no longer wait{topic !== null && ", but stay in their topic"}.
                </p>
              </Resend>
            )}
          </Action>
        );
        return (
          <>
            {topic === null ? (
              <Notice tone="plain">{children}</Notice>
            ) : (
              <div class="toolbar">
                <span>
                  In topic <Name path={["topics", topic]} />
                </span>
                <Toggle label="Show letters that no longer wait" value={all} onInput={setAll} />
              </div>
            )}
            <Card title={`${has_more ? "The first " : ""}${count(letters.length, "dead letter")}`} aside={sendAll}>
              <LetterTable group={group} letters={letters} maySend={maySend} />
            </Card>
          </>
        );
      }}
    </Answer>
  );
}
