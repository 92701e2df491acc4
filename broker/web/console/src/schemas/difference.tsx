// The lines in which two texts differ.

import { useMemo } from "preact/hooks";
import { count } from "../format";
import { Empty } from "../ui/parts";

/** Equal lines that are shown around a change, and the most lines that are drawn. */
const AROUND = 4;
const MAX_LINES = 5000;
/** The most pairs of lines to compare. Beyond that, all between the first and the last change counts as replaced. */
const MAX_PAIRS = 16_000_000;

/** A line after its mark: a space, `-` or `+`. */
type Line = string;

const marked = (mark: string, lines: string[]) => lines.map((line) => `${mark} ${line}`);

/** Keeps the longest common subsequence. */
function aligned(old: string[], now: string[]): Line[] {
  if (old.length * now.length > MAX_PAIRS) return marked("-", old).concat(marked("+", now));
  const width = now.length + 1;
  const lengths = new Uint16Array((old.length + 1) * width);
  const common = (i: number, j: number) => lengths[i * width + j] ?? 0;
  for (let i = old.length - 1; i >= 0; i--) {
    for (let j = now.length - 1; j >= 0; j--) {
      lengths[i * width + j] =
        old[i] === now[j] ? common(i + 1, j + 1) + 1 : Math.max(common(i + 1, j), common(i, j + 1));
    }
  }
  const lines: Line[] = [];
  for (let i = 0, j = 0; i < old.length || j < now.length;) {
    if (old[i] === now[j]) {
      lines.push(`  ${old[i++]}`);
      j++;
    } else if (j === now.length || (i < old.length && common(i + 1, j) >= common(i, j + 1)))
      lines.push(`- ${old[i++]}`);
    else lines.push(`+ ${now[j++]}`);
  }
  return lines;
}

function compare(old: string[], now: string[]): Line[] {
  const shorter = Math.min(old.length, now.length);
  let [start, end] = [0, 0];
  while (start < shorter && old[start] === now[start]) start++;
  while (start + end < shorter && old.at(-1 - end) === now.at(-1 - end)) end++;
  const middle = aligned(old.slice(start, old.length - end), now.slice(start, now.length - end));
  return marked(" ", old.slice(0, start)).concat(middle, marked(" ", old.slice(old.length - end)));
}

/** Replaces the lines that are far from any change by their number. */
function shortened(lines: Line[]): (Line | number)[] {
  const shown: (Line | number)[] = [];
  lines.forEach((line, at) => {
    const isNear = lines.slice(Math.max(0, at - AROUND), at + AROUND + 1).some((other) => other[0] !== " ");
    const last = shown.at(-1);
    if (isNear) shown.push(line);
    else if (typeof last === "number") shown[shown.length - 1] = last + 1;
    else shown.push(1);
  });
  return shown;
}

export function Difference({ old, now }: { old: string; now: string }) {
  const lines = useMemo(() => shortened(compare(old.split("\n"), now.split("\n"))), [old, now]);
  if (old === now) return <Empty>The two versions are equal.</Empty>;
  const draw = (line: Line | number) => {
    if (typeof line === "number") return <span class="muted">{count(line, "equal line")}</span>;
    return line[0] === "+" ? <ins>{line}</ins> : line[0] === "-" ? <del>{line}</del> : <span>{line}</span>;
  };
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it
    <pre class="difference" tabIndex={0}>
      {lines.slice(0, MAX_LINES).map(draw)}
      {lines.length > MAX_LINES && <span class="muted">{count(lines.length - MAX_LINES, "more line")} not shown</span>}
    </pre>
  );
}
