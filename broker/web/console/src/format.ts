// Numbers, sizes and times as text.

/** Stands for a value that is not known. */
export const UNKNOWN = "–";

type Maybe<T> = T | null | undefined;

const whole = new Intl.NumberFormat("en");
const short = new Intl.NumberFormat("en", { notation: "compact", maximumSignificantDigits: 3 });

/** Formats a whole number exactly. Offsets come as strings, because JavaScript rounds numbers above 2^53. */
export function number(value: Maybe<number | string | bigint>): string {
  return value == null ? UNKNOWN : whole.format(typeof value === "string" ? BigInt(value) : value);
}

export function rounded(value: Maybe<number>): string {
  return value == null ? UNKNOWN : short.format(value);
}

export function count(value: number, noun: string): string {
  return `${number(value)} ${noun}${value === 1 ? "" : "s"}`;
}

/** Names things by their numbers, as in "node 3" or "partitions 0, 2". A number alone would read as a count. */
export function numbered(noun: string, numbers: number[]): string {
  return numbers.length === 0 ? UNKNOWN : `${noun}${numbers.length === 1 ? "" : "s"} ${numbers.join(", ")}`;
}

export function size(bytes: Maybe<number>): string {
  if (bytes == null) return UNKNOWN;
  const power = Math.min(5, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  const value = bytes / 1024 ** power;
  return `${+value.toFixed(power > 0 && value < 100 ? 1 : 0)} ${["B", "KiB", "MiB", "GiB", "TiB", "PiB"][power]}`;
}

export function duration(ms: Maybe<number>): string {
  if (ms == null) return UNKNOWN;
  const units = [
    ["d", 86_400_000],
    ["h", 3_600_000],
    ["min", 60_000],
    ["s", 1000],
  ] as const;
  const [unit, length] = units.find(([, length]) => ms >= length) ?? [ms === 0 ? "s" : "ms", 1];
  return `${+(ms / length).toFixed(ms < 1 ? 2 : ms / length < 10 ? 1 : 0)} ${unit}`;
}

/** The name of the browser's time zone, as in Europe/Berlin. */
export const ZONE_NAME = Intl.DateTimeFormat().resolvedOptions().timeZone;

/** Returns the browser's time zone at a time, as in UTC, UTC+1 or UTC-3:30. */
export function zone(ms: number): string {
  const ahead = -new Date(ms).getTimezoneOffset();
  if (!ahead) return "UTC";
  const hours = Math.floor(Math.abs(ahead) / 60);
  const minutes = Math.floor(Math.abs(ahead) % 60);
  return `UTC${ahead > 0 ? "+" : "-"}${hours}${minutes ? `:${String(minutes).padStart(2, "0")}` : ""}`;
}

/** Formats a time in the browser's zone without naming the zone, as in 2026-11-24 12:00:00.250. */
export function localTime(ms: number, hasMilliseconds = false): string | undefined {
  const local = new Date(ms - new Date(ms).getTimezoneOffset() * 60_000);
  // Producers may send any number as a timestamp.
  if (ms < 0 || !(local.getUTCFullYear() <= 9999)) return undefined;
  return local
    .toISOString()
    .slice(0, hasMilliseconds ? 23 : 19)
    .replace("T", " ");
}

/** Formats a time in the browser's zone, as in 2026-11-24 12:00:00.250 UTC+1. */
export function time(ms: number, hasMilliseconds = false): string {
  const local = localTime(ms, hasMilliseconds);
  return local ? `${local} ${zone(ms)}` : String(ms);
}

/** Turns one of Kafka's names, such as DESCRIBE_CONFIGS or PreparingRebalance, into plain words. */
export function words(name: string): string {
  return name.replace(/_|(?<=[a-z])(?=[A-Z])/g, " ").toLowerCase();
}

export function sum<T>(items: T[], value: (item: T) => Maybe<number>): number {
  return items.reduce((total, item) => total + (value(item) ?? 0), 0);
}

/** Whether one of the texts contains what the user typed, in any letter case. */
export function matches(filter: string, ...texts: string[]): boolean {
  const wanted = filter.trim().toLowerCase();
  return texts.some((text) => text.toLowerCase().includes(wanted));
}
