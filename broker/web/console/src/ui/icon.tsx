// Line icons on a grid of 24 by 24.

const PATHS = {
  overview: "M3 12h4l3-8 4 16 3-8h4",
  topics: "M12 3l9 5-9 5-9-5zM3 12.5l9 5 9-5M3 17l9 5 9-5",
  schemas: "M9 4c-4 0-1 8-5 8 4 0 1 8 5 8M15 4c4 0 1 8 5 8-4 0-1 8-5 8",
  groups: "M4 6h9M4 12h16M4 18h12M17 9l3 3-3 3",
  subscriptions: "M21 3L10 14M21 3l-7 18-4-7-7-4z",
  transactions: "M4 8h15M15 4l4 4-4 4M20 16H5M9 12l-4 4 4 4",
  mirrors: "M9 9h11v11H9zM15 5V4H4v11h1",
  backups: "M3 4h18v5H3zM5 9v11h14V9M10 13h4",
  top: "M5 20V4M12 20V10M19 20v-5",
  nodes: "M4 4h16v7H4zM4 13h16v7H4zM8 7.5h.01M8 16.5h.01",
  events: "M12 3a9 9 0 100 18 9 9 0 000-18zM12 7v5l3 2",
  access: "M12 3l8 3v6c0 4.5-3.5 8-8 9-4.5-1-8-4.5-8-9V6zM9 12l2 2 4-4",
  good: "M12 3a9 9 0 100 18 9 9 0 000-18zM8 12.5l3 3 5-6",
  warning: "M12 4l9.5 16h-19zM12 10v4M12 17h.01",
  plus: "M12 5v14M5 12h14",
  close: "M6 6l12 12M18 6L6 18",
  open: "M9 6l6 6-6 6",
  theme: "M20 14.5A8.5 8.5 0 019.5 4 8.5 8.5 0 1020 14.5z",
  logout: "M10 4H5v16h5M10 12h11M17 8l4 4-4 4",
};

export type IconName = keyof typeof PATHS;

export function Icon({ name }: { name: IconName }) {
  return (
    <svg class="icon" viewBox="0 0 24 24" aria-hidden="true">
      <path d={PATHS[name]} />
    </svg>
  );
}
