// A chart of one value over time.

import { useEffect, useRef, useState } from "preact/hooks";
import uPlot from "uplot";
import { duration, rounded, size, time, zone } from "../format";
import { useTheme } from "../theme";

const HEIGHT = 140;
/** The shortest time that a chart spans, in ms. */
const MIN_SPAN = 60_000;

const multiples = (unit: number, factors: number[]) => factors.map((factor) => unit * factor);

/** The distances that times on the axis may have. uPlot's own go from 1 min to 5 min, which can leave a chart without any. */
const TIME_STEPS = [
  ...multiples(1000, [5, 10, 15, 30]),
  ...multiples(60_000, [1, 2, 5, 10, 15, 30, 60, 120, 360, 720]),
];

/** How a value is written, and the distances that lines of the grid may have. */
const UNITS = {
  count: { format: rounded, steps: undefined },
  bytes: { format: size, steps: Array.from({ length: 50 }, (_, power) => 2 ** power) },
  ms: {
    format: duration,
    steps: [
      ...[0.05, 0.1, 0.2, 0.5, 1, 2, 5, 10, 20, 50, 100, 200, 500],
      ...[1000, 60_000].flatMap((unit) => multiples(unit, [1, 2, 5, 10, 30])),
      ...multiples(3_600_000, [1, 2, 6, 12]),
      ...multiples(86_400_000, [1, 2, 5, 10, 50, 200, 1000, 10_000]),
    ],
  },
};

export type Unit = keyof typeof UNITS;

type Props = {
  title: string;
  /** Times in ms. */
  times: number[];
  values: (number | null)[];
  unit: Unit;
};

/** Returns the points without a neighbour, which no line would show. */
function lonely({ data: [, values = []] }: uPlot): number[] {
  return [...values.keys()].filter((at) => values[at] != null && values[at - 1] == null && values[at + 1] == null);
}

function options(box: HTMLElement, unit: Unit): uPlot.Options {
  const { format, steps } = UNITS[unit];
  const style = getComputedStyle(box);
  const [line, text, grid] = ["--accent", "--muted", "--line"].map((name) => style.getPropertyValue(name).trim());
  const axis = { stroke: text, font: `11px ${style.fontFamily}`, ticks: { show: false } };
  const clock = (at: number, step: number) => time(at).slice(11, step < 60_000 ? 19 : 16);
  return {
    width: box.clientWidth,
    height: HEIGHT,
    ms: 1,
    padding: [8, 24, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false } },
    scales: {
      // For a single point, uPlot proposes the day after it.
      x: {
        range: ({ data: [times] }, min, max) =>
          times.length === 1 ? [min - MIN_SPAN, min] : [Math.min(min, max - MIN_SPAN), max],
      },
      y: { range: (_, _min, max) => [0, Math.max(max * 1.15, 4)] },
    },
    axes: [
      {
        ...axis,
        size: 26,
        space: 70,
        incrs: TIME_STEPS,
        grid: { show: false },
        values: ({ data: [times] }, all, _a, _s, step) => all.map((at) => (times.length > 0 ? clock(at, step) : "")),
      },
      {
        ...axis,
        size: 60,
        space: 28,
        grid: { stroke: grid, width: 1 },
        values: (_, all) => all.map((value) => (value ? format(value) : "0")),
        ...(steps && { incrs: steps }),
      },
    ],
    series: [
      {},
      { stroke: line, fill: `${line}22`, width: 1.75, points: { show: true, size: 5, fill: line, filter: lonely } },
    ],
  };
}

export function Chart({ title, times, values, unit }: Props) {
  const box = useRef<HTMLDivElement>(null);
  const [plot, setPlot] = useState<uPlot>();
  const [pointed, setPointed] = useState<number | null>();
  const [theme] = useTheme();
  // biome-ignore lint/correctness/useExhaustiveDependencies: a canvas does not follow the colours of a new theme
  useEffect(() => {
    const element = box.current;
    if (!element) return;
    const hooks = { setCursor: [(plot: uPlot) => setPointed(plot.cursor.idx)] };
    const created = new uPlot({ ...options(element, unit), hooks }, [[], []], element);
    const observer = new ResizeObserver(() => created.setSize({ width: element.clientWidth, height: HEIGHT }));
    observer.observe(element);
    setPlot(created);
    return () => {
      observer.disconnect();
      created.destroy();
    };
  }, [theme, unit]);
  useEffect(() => plot?.setData([times, values]), [plot, times, values]);
  const pointedTime = pointed == null ? undefined : times[pointed];
  return (
    <figure class="card chart">
      <figcaption>
        <span class="muted">
          {title}
          {pointedTime && ` at ${time(pointedTime).slice(11)}`}
        </span>
        <strong>{UNITS[unit].format(values.at(pointed ?? -1) ?? null)}</strong>
      </figcaption>
      <div ref={box} role="img" aria-label={`${title} over time`} />
      <small class="zone">{zone(times.at(-1) ?? Date.now())}</small>
    </figure>
  );
}
