// The settings of a topic.

import { type Setting, send } from "../api";
import { duration, matches, size } from "../format";
import { useLoad } from "../load";
import { useParameter } from "../router";
import { Field, FormAction } from "../ui/form";
import { Answer, Badge, Card, Filter, Toggle } from "../ui/parts";
import { type Column, Table } from "../ui/table";

/** How the documentation of a setting begins that exists only for Kafka's tools. */
const INERT = "Has no effect";

const isOwn = (setting: Setting) => setting.source === "topic";

/** Says what a long number of milliseconds or bytes means. */
function meaning({ name, value }: Setting): string | undefined {
  const amount = Number(value);
  const format = name.endsWith(".ms") ? duration : name.endsWith(".bytes") ? size : undefined;
  if (format && amount > Number.MAX_SAFE_INTEGER) return "no limit";
  return amount >= 1000 ? format?.(amount) : undefined;
}

function Edit({ topic, setting }: { topic: string; setting: Setting }) {
  const { name, value, documentation } = setting;
  const change = (value: string | null) => send("POST", "api/settings", { topic, name, value });
  const units = name.endsWith(".ms") ? "30s, 12h or 7d" : name.endsWith(".bytes") && "64KiB or 10GiB";
  return (
    <>
      {isOwn(setting) && (
        <FormAction label="Reset" title={`Reset ${name}`} look="small" submit={() => change(null)}>
          <p>The topic will use the cluster's value. If that keeps records for less long, older ones are deleted.</p>
        </FormAction>
      )}
      <FormAction
        label="Edit"
        title={`Edit ${name}`}
        verb="Save"
        look="small"
        submit={({ value = "" }) => change(value)}
      >
        <p>{documentation}</p>
        <Field label="Value" name="value" initial={value ?? ""} hint={units && `A number, or with a unit: ${units}.`} />
      </FormAction>
    </>
  );
}

export function Settings({ topic }: { topic: string }) {
  const settings = useLoad("settings", { topic });
  const [filter, setFilter] = useParameter("filter");
  const [all, setAll] = useParameter("all");
  const isShown = (setting: Setting) =>
    matches(filter, setting.name) && (all || isOwn(setting) || !setting.documentation?.startsWith(INERT));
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
          <code class="value">{setting.value}</code>
          <small>{meaning(setting)}</small>
        </>
      ),
    },
    { title: "Set by", cell: (setting) => <Badge tone={isOwn(setting) ? "good" : "plain"}>{setting.source}</Badge> },
    { title: "Actions", kind: "buttons", cell: (setting) => <Edit topic={topic} setting={setting} /> },
  ];
  return (
    <>
      <div class="toolbar">
        <Filter label="Filter settings" value={filter} onInput={setFilter} />
        <Toggle label="Show settings without an effect" value={all} onInput={setAll} />
      </div>
      <Answer of={settings}>
        {(settings) => (
          <Card>
            <Table
              rows={settings.filter(isShown).sort((one, other) => +isOwn(other) - +isOwn(one))}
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
