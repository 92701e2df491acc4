// The settings of a topic, a share group or a node.

import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import type { Setting } from "../api";
import { duration, matches, size } from "../format";
import { type Loaded, useLoad } from "../load";
import { get, send } from "../request";
import { queryText, useParameter } from "../router";
import { Action, Field, Form, FormAction, type Values } from "../ui/form";
import { Answer, Badge, Card, Filter, Notice, Toggle } from "../ui/parts";
import { type Column, Table } from "../ui/table";
import { Undo } from "./restore";

/** How the documentation of a setting begins that exists only for Kafka's tools. */
const INERT = "Has no effect";

const isOwn = (setting: Setting) => ["topic", "group"].includes(setting.source);
const isSet = (setting: Setting) => setting.source !== "default";

/** Returns a number of milliseconds or bytes with its unit. */
function meaning(name: string, value: string | null): string | undefined {
  const format = /[._]ms$/.test(name) ? duration : /[._]bytes$/.test(name) ? size : undefined;
  const amount = Number(value ?? undefined);
  if (!format || Number.isNaN(amount) || amount < -1) return undefined;
  return amount < 0 || amount > Number.MAX_SAFE_INTEGER ? "no limit" : format(amount);
}

/** What a lower value of these settings deletes. */
const LIMITS: Record<string, string> = {
  "retention.ms": "older records are deleted",
  "retention.bytes": "the oldest records of a larger partition are deleted",
  "delete.retention.ms": "compaction deletes older tombstones",
  "min.compaction.lag.ms": "compaction deletes older records whose key has a newer one",
};
const POLICY = "cleanup.policy";
const POLICIES: Record<string, string> = {
  delete: "records beyond retention.ms or retention.bytes are deleted",
  compact: "all records but the newest of each key are deleted",
};

const mayDeleteRecords = (name: string) => name === POLICY || name in LIMITS;

/** Says what a limit such as `retention.ms` deletes, as in "3 ms: older records are deleted". */
export const effectOfLimit = (name: string, value: string) => `${meaning(name, value)}: ${LIMITS[name]}`;

/** Says what the topic deletes with a new value that it keeps now. */
function loss({ name, value }: Setting, wanted: string): string | undefined {
  if (name === POLICY) {
    const added = Object.entries(POLICIES).filter(
      ([word]) => wanted.toLowerCase().includes(word) && !value?.includes(word),
    );
    return added.length > 0 ? `${wanted}: ${added.map(([, effect]) => effect).join(", and ")}` : undefined;
  }
  const limit = (text: string | null) => (Number(text) < 0 ? Infinity : Number(text));
  return LIMITS[name] && limit(wanted) < limit(value) ? effectOfLimit(name, wanted) : undefined;
}

/** `owner` is the name of the topic or group. */
type Owner = { kind: "topic" | "group"; owner: string };
type Props = Owner & { setting: Setting };

const ROUTES = { topic: "settings", group: "group-settings" } as const;

const change = ({ kind, owner, setting: { name } }: Props, value: string | null) =>
  send("POST", `api/${ROUTES[kind]}`, { [kind]: owner, name, value });

/** Shows how many records a change deletes. */
function Counts({ sentences }: { sentences: string[] }) {
  return (
    <>
      {sentences.map((sentence) => (
        <p key={sentence}>
          <strong>{sentence.charAt(0).toUpperCase() + sentence.slice(1)}.</strong>
        </p>
      ))}
    </>
  );
}

function CountsOfReset({ owner, setting: { name } }: Props) {
  const counts = useLoad("setting-warnings", { topic: owner, name });
  return <Answer of={counts}>{(sentences) => <Counts sentences={sentences} />}</Answer>;
}

/** Saves a value at once, unless it makes the topic delete more. */
function Edit({ close, ...props }: Props & { close: () => void }) {
  const { name, value, documentation } = props.setting;
  const [asked, setAsked] = useState<{ wanted: string; warning?: string; counts: string[] }>();
  const save = (wanted: string) => change(props, wanted).then(close);
  const check = async ({ value }: Values) => {
    const wanted = await get<string>(`api/setting${queryText({ name, value })}`);
    const warning = loss(props.setting, wanted);
    const query = queryText({ topic: props.owner, name, value: wanted });
    const counts = props.kind === "topic" && wanted ? await get<string[]>(`api/setting-warnings${query}`) : [];
    return warning || counts.length > 0 ? setAsked({ wanted, warning, counts }) : save(wanted);
  };
  const now = meaning(name, value) ?? value;
  const units = name.endsWith(".ms")
    ? "milliseconds, or with a unit: 30s, 12h or 7d"
    : name.endsWith(".bytes") && "bytes, or with a unit: 64KiB or 10GiB";
  return (
    <>
      <div hidden={!!asked}>
        <Form verb="Save" submit={check} cancel={close}>
          <p>{documentation}</p>
          <Field label="Value" name="value" initial={value ?? ""} hint={units && `Now ${now}. Write ${units}.`} />
        </Form>
      </div>
      {asked && (
        <Form
          verb="Save"
          isDangerous
          confirm={props.owner}
          submit={() => save(asked.wanted)}
          cancel={() => setAsked(undefined)}
          cancelVerb="Back"
        >
          <Notice tone="warning">
            {asked.warning && (
              <p>
                <strong>{asked.warning}.</strong>
              </p>
            )}
            <Counts sentences={asked.counts} />
            The value is now {now}.
          </Notice>
          {mayDeleteRecords(name) ? <Undo topic={props.owner} /> : <p>That cannot be undone.</p>}
        </Form>
      )}
    </>
  );
}

function Buttons(props: Props) {
  const { name } = props.setting;
  const mayDelete = mayDeleteRecords(name);
  return (
    <>
      {isOwn(props.setting) && (
        <FormAction
          label="Reset"
          title={`Reset ${name}`}
          look="small"
          isDangerous={mayDelete}
          confirm={mayDelete ? props.owner : undefined}
          submit={() => change(props, null)}
        >
          <p>
            The {props.kind} will use the cluster's value.
            {mayDelete && " If that keeps fewer records, the others are deleted."}
          </p>
          {props.kind === "topic" && <CountsOfReset {...props} />}
          {mayDelete && <Undo topic={props.owner} />}
        </FormAction>
      )}
      <Action label="Edit" title={`Edit ${name}`} look="small">
        {(close) => <Edit {...props} close={close} />}
      </Action>
    </>
  );
}

export function Settings({ kind, owner, mayChange }: Owner & { mayChange: boolean }) {
  const buttons = (setting: Setting) => <Buttons kind={kind} owner={owner} setting={setting} />;
  return (
    <SettingTable
      of={useLoad(ROUTES[kind], { [kind]: owner })}
      isFirst={isOwn}
      buttons={mayChange ? buttons : undefined}
    />
  );
}

export function NodeSettings({ id }: { id: string }) {
  return <SettingTable of={useLoad("node", { id }, 15_000)} isFirst={isSet} />;
}

type TableProps = {
  of: Loaded<Setting[]>;
  /** Which settings stand out at the top. */
  isFirst: (setting: Setting) => boolean;
  buttons?: Column<Setting>["cell"];
  /** What stands beside the filter. */
  tools?: ComponentChildren;
};

export function SettingTable({ of: settings, isFirst, buttons, tools }: TableProps) {
  const [filter, setFilter] = useParameter("filter");
  const [all, setAll] = useParameter("all");
  const isShown = (setting: Setting) =>
    matches(filter, setting.name) && (all || isFirst(setting) || !setting.documentation?.startsWith(INERT));
  const columns: Column<Setting>[] = [
    {
      title: "Setting",
      kind: "long",
      cell: ({ name, documentation }) => (
        <>
          <strong>{name}</strong>
          <small>{documentation}</small>
        </>
      ),
    },
    {
      title: "Value",
      cell: (setting) => (
        <>
          {setting.is_secret ? <Badge>secret</Badge> : <code class="value">{setting.value}</code>}
          <small>{meaning(setting.name, setting.value)}</small>
        </>
      ),
    },
    { title: "Set by", cell: (setting) => <Badge tone={isFirst(setting) ? "good" : "plain"}>{setting.source}</Badge> },
  ];
  if (buttons) columns.push({ title: "Actions", kind: "buttons", cell: buttons });
  return (
    <>
      <div class="toolbar">
        <Filter label="Filter settings" value={filter} onInput={setFilter} />
        {tools ?? <Toggle label="Show settings without an effect" value={all} onInput={setAll} />}
      </div>
      <Answer of={settings}>
        {(settings) => (
          <Card>
            <Table
              rows={settings.filter(isShown).sort((one, other) => +isFirst(other) - +isFirst(one))}
              columns={columns}
              id={({ name }) => name}
              empty="No setting matches the filter."
            />
          </Card>
        )}
      </Answer>
    </>
  );
}
