// Light or dark: as the system says, until the user chooses the other.

import { useEffect, useState } from "preact/hooks";

const KEY = "highwater.theme";
const system = matchMedia("(prefers-color-scheme: dark)");
const systemTheme = () => (system.matches ? "dark" : "light");

function apply(): string {
  const theme = localStorage.getItem(KEY) ?? systemTheme();
  document.documentElement.dataset.theme = theme;
  return theme;
}

function toggle() {
  const other = apply() === "dark" ? "light" : "dark";
  if (other === systemTheme()) localStorage.removeItem(KEY);
  else localStorage.setItem(KEY, other);
  system.dispatchEvent(new Event("change"));
}

/** Returns the theme, and a function that switches to the other. */
export function useTheme(): [string, () => void] {
  const [theme, setTheme] = useState(apply);
  useEffect(() => {
    const update = () => setTheme(apply());
    system.addEventListener("change", update);
    return () => system.removeEventListener("change", update);
  }, []);
  return [theme, toggle];
}
