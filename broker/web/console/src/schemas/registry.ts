// The routes of the schema registry, which the pages call directly, and the names of subjects.

import { useAddress } from "../load";
import { indented } from "../messages/json";
import { type Query, queryText } from "../router";

export type Reference = { name: string; subject: string; version: number };
export type Version = {
  subject: string;
  version: number;
  id: number;
  guid?: string;
  /** Without one, it is Avro. */
  schemaType?: string;
  schema: string;
  references?: Reference[];
  metadata?: object;
  ruleSet?: object;
  ts?: number;
};

export const FORMATS = [
  ["AVRO", "Avro"],
  ["PROTOBUF", "Protobuf"],
  ["JSON", "JSON Schema"],
];
export const DEFAULT_CONTEXT = ".";
/** How often to ask again, in ms. Schemas change seldom, and lists can be long. */
export const SELDOM = 30_000;
export const NONE: never[] = [];

export const formatName = (type = "AVRO") => FORMATS.find(([name]) => name === type)?.[1] ?? type;

/** Splits `:.shop:orders-value` into context and name. */
export function partsOf(subject: string): [string, string] {
  const [, context = DEFAULT_CONTEXT, name = subject] = /^:(\.[^:]*):(.*)$/s.exec(subject) ?? [];
  return [context, name];
}

/** A name that has a context keeps it. */
export const qualified = (context: string, name: string) =>
  context === DEFAULT_CONTEXT || name.startsWith(":.") ? name : `:${context}:${name}`;

/** Returns the address of a route, as in `/config/SUBJECT`. A browser would resolve a bare subject `..` in the path. */
export function address(route: string, subject: string, rest = "", query: Query = {}): string {
  const part = /^\.\.?$/.test(subject) ? `:.:${subject}` : subject;
  return `../${route}${part && `/${encodeURIComponent(part)}`}${rest}${queryText(query)}`;
}

/** Also finds a version that is soft-deleted. Without a version, it asks for nothing. */
export function useVersion(subject: string, version?: number | "latest") {
  const query = { deleted: version === "latest" ? "" : "true" };
  return useAddress<Version>(version ? address("subjects", subject, `/versions/${version}`, query) : "", SELDOM);
}

/** Returns the subjects of the strategies `topic` and `topic-record`. The name of a record has no hyphen. */
export function useTopicSubjects(topic: string, context?: string): string[] {
  const subjectPrefix = qualified(context ?? DEFAULT_CONTEXT, `${topic}-`);
  const { data = [] } = useAddress<string[]>(context ? address("subjects", "", "", { subjectPrefix }) : "", SELDOM);
  return data.filter((subject) => !subject.slice(subjectPrefix.length).includes("-"));
}

/** The registry stores JSON without spaces. */
export const readable = ({ schemaType, schema }: Version) =>
  schemaType === "PROTOBUF" ? schema : String(indented(schema, false));
