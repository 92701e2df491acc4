// A table that sorts, shows long lists in steps, and becomes a list of cards on a phone.

import type { ComponentChildren } from "preact";
import { number } from "../format";
import { useKept } from "../router";
import { Empty } from "./parts";

/** Rows that are shown at first, and added by each click. */
const STEP = 100;

export type Column<T> = {
  title: string;
  cell: (row: T) => ComponentChildren;
  /** Makes the column sortable. Numbers sort from the largest down first. */
  sort?: (row: T) => string | number | null;
  /** Text that is `long` takes a whole line on a phone. The title of `buttons` is only for screen readers. */
  kind?: "number" | "long" | "buttons";
};

type Props<T> = {
  rows: T[];
  columns: Column<T>[];
  id: (row: T) => string | number;
  empty: ComponentChildren;
  /** Shows only a few rows at first, so that the buttons of a dialog stay in view. */
  isShort?: boolean;
  /** The title of the column that sorts the rows at first. */
  sortedBy?: string;
};

function compare(one: string | number | null, other: string | number | null): number {
  if (typeof one === "string" && typeof other === "string") return one.localeCompare(other, "en", { numeric: true });
  return Number(other ?? -1) - Number(one ?? -1);
}

/** Returns a sortable column of numbers. */
export function numbers<T>(
  title: string,
  value: (row: T) => number | null,
  format: (value: number | null) => ComponentChildren = number,
): Column<T> {
  return { title, kind: "number", sort: value, cell: (row) => format(value(row)) };
}

export function Table<T>({ rows, columns, id, empty, isShort, sortedBy = "" }: Props<T>) {
  // The first two titles tell the tables of a page apart. A short table is in a dialog, which does not survive a reload.
  const name = isShort ? undefined : `table ${columns[0]?.title}, ${columns[1]?.title}`;
  const [view, setView] = useKept(name, { sortedBy, sign: 1, limit: isShort ? 5 : STEP });
  const { sign, limit } = view;
  if (rows.length === 0) return <Empty>{empty}</Empty>;
  const key = columns.find((column) => column.title === view.sortedBy)?.sort;
  const sorted = key ? rows.toSorted((one, other) => sign * compare(key(one), key(other))) : rows;
  const header = ({ title, sort, kind }: Column<T>) => {
    const isChosen = title === view.sortedBy;
    const direction = sign > 0 === (kind === "number") ? "descending" : "ascending";
    const choose = () => setView({ sortedBy: title, sign: isChosen ? -sign : 1, limit });
    return (
      <th key={title} class={kind} aria-sort={isChosen ? direction : undefined}>
        {sort ? (
          <button type="button" onClick={choose}>
            {title}
          </button>
        ) : (
          <span>{title}</span>
        )}
      </th>
    );
  };
  return (
    <>
      <table>
        <thead>
          <tr>{columns.map(header)}</tr>
        </thead>
        <tbody>
          {sorted.slice(0, limit).map((row) => (
            <tr key={id(row)}>
              {columns.map(({ title, kind, cell }) => (
                <td key={title} class={kind} data-title={title}>
                  {cell(row)}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
      {rows.length > limit && (
        <p class="more">
          {number(limit)} of {number(rows.length)} shown
          <button type="button" onClick={() => setView({ ...view, limit: limit + STEP })}>
            Show more
          </button>
        </p>
      )}
    </>
  );
}
