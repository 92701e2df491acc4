// What is written to logs per second, from how they grow between two answers. So it covers all nodes, and only what the
// user may see.

import { useMemo, useRef } from "preact/hooks";
import type { Topic } from "./api";
import { rounded, size, sum, UNKNOWN } from "./format";
import { Chart } from "./ui/chart";
import { type Column, numbers } from "./ui/table";

/** In ms. The answer that follows a change by the user may come too soon for a rate. */
const MIN_INTERVAL = 2000;
const KEPT = 3_600_000;

/** A topic or a partition at one time. */
export type Log = Pick<Topic, "id" | "end" | "local_records" | "bytes">;
type Rate = { records: number | null; bytes: number | null };
export type Throughput = {
  /** The newest rate of each log, by its id. */
  rates: Map<string, Rate>;
  /** The sums of all logs, with their times. */
  trail: [number, Rate][];
};

function rate(old: Log | undefined, log: Log, seconds: number): Rate {
  if (!old?.end || !log.end) return { records: null, bytes: null };
  const records = Math.max(0, Number(BigInt(log.end) - BigInt(old.end)));
  if (old.bytes === null || log.bytes === null) return { records: records / seconds, bytes: null };
  // If retention or compaction has shrunk the log, its new records count with the mean size of the others.
  const bytes = log.bytes > old.bytes ? log.bytes - old.bytes : (records * log.bytes) / (log.local_records || Infinity);
  return { records: records / seconds, bytes: records > 0 ? bytes / seconds : 0 };
}

function total(rates: Rate[]): Rate {
  const of = (name: keyof Rate) =>
    rates.some((rate) => rate[name] === null) ? null : sum(rates, (rate) => rate[name]);
  return { records: of("records"), bytes: of("bytes") };
}

/** Follows logs from the time when the page was opened. `time` is that of the node when it looked at them. */
export function useThroughput(time: number | undefined, logs: Log[] = []): Throughput {
  const last = useRef<{ time: number; logs: Map<string, Log> } & Throughput>(null);
  // biome-ignore lint/correctness/useExhaustiveDependencies: only a new answer has new logs
  return useMemo(() => {
    const old = last.current;
    if (time === undefined || (old && Math.abs(time - old.time) < MIN_INTERVAL))
      return old ?? { rates: new Map(), trail: [] };
    const [rates, trail] = [new Map<string, Rate>(), old?.trail.filter(([at]) => at > time - KEPT && at < time) ?? []];
    if (old && time > old.time) {
      // A log that is new here may be an old one that the user could not see before.
      for (const log of logs.filter(({ id }) => old.logs.has(id))) {
        rates.set(log.id, rate(old.logs.get(log.id), log, (time - old.time) / 1000));
      }
      trail.push([time, total([...rates.values()])]);
    }
    last.current = { time, logs: new Map(logs.map((log) => [log.id, log])), rates, trail };
    return last.current;
  }, [time]);
}

/** Returns the columns with the rates of rows. */
export function rateColumns<T>({ rates }: Throughput, id: (row: T) => string, hasBytes: boolean): Column<T>[] {
  const bytes = (value: number | null) => (value === null ? UNKNOWN : `${size(value)}/s`);
  return [
    numbers<T>("Records/s", (row) => rates.get(id(row))?.records ?? null, rounded),
    ...(hasBytes ? [numbers<T>("Written", (row) => rates.get(id(row))?.bytes ?? null, bytes)] : []),
  ];
}

export function ThroughputCharts({ trail }: Throughput) {
  const times = trail.map(([at]) => at);
  return (
    <div class="grid">
      <Chart
        title="Records written per second"
        unit="count"
        times={times}
        values={trail.map(([, rate]) => rate.records)}
      />
      <Chart title="Bytes written per second" unit="bytes" times={times} values={trail.map(([, rate]) => rate.bytes)} />
    </div>
  );
}
