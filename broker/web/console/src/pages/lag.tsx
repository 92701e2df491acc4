// The charts of a group's lag.

import { useMemo, useRef } from "preact/hooks";
import type { GroupPartition, Lag } from "../api";
import { explained } from "../codes";
import { time } from "../format";
import { useLoad, useTrail } from "../load";
import { Chart } from "../ui/chart";
import { Notice } from "../ui/parts";
import { lagOf } from "./groups";

/** The nodes measure this often, and remember this long. In ms. */
const INTERVAL = 30_000;
const HOUR = 3_600_000;

/** The nodes remember the last hour. The page adds finer points while it is open. */
export function LagCharts({ group, partitions }: { group: string; partitions: GroupPartition[] }) {
  const live = useTrail(partitions, lagOf);
  const { data, error } = useLoad("lag-history", { group }, INTERVAL);
  const missing = error ? [error] : (data?.missing ?? []);

  // A former coordinator loses its samples when it stops, so the page keeps all that it has seen.
  const seen = useRef(new Map<number, Lag>()).current;
  const history = useMemo(() => {
    for (const sample of data?.samples ?? []) seen.set(sample.time, sample);
    return [...seen].sort(([one], [other]) => one - other);
  }, [data, seen]);

  const now = Date.now();
  const earlier = history.filter(([at]) => at > now - HOUR && at < (live[0]?.[0] ?? Infinity));
  const trail = [...earlier, ...live];
  const times = trail.map(([at]) => at);
  const start = times[0] ?? now;
  return (
    <>
      {missing.length > 0 && (
        <Notice tone="warning">
          The lag history may be incomplete, because each node has the part from when it coordinated the group:{" "}
          {explained(missing.join("; "))}
        </Notice>
      )}
      <div class="grid">
        <Chart title="Lag in records" times={times} values={trail.map(([, lag]) => lag.records)} unit="count" />
        <Chart title="Lag in time" times={times} values={trail.map(([, lag]) => lag.ms)} unit="ms" />
      </div>
      {data && start > now - HOUR + 4 * INTERVAL && (
        <small>
          The lag history begins at {time(start)}. The group's coordinator keeps it in memory, and loses it in a
          restart.
        </small>
      )}
    </>
  );
}
