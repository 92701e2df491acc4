// Indents and colours JSON as text. No number is converted, so each stays as it was written.

import type { ComponentChildren } from "preact";

const TOKEN = /"(?:[^"\\]|\\.)*(?:"|\\?$)|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s"{}[\],:]+/gs;
/** Deeper levels are not indented further. */
const MAX_DEPTH = 20;
/** Longer texts have no colours, because each colour is an element. */
const MAX_COLOURED = 20_000;

/** Of a value that was cut, only the beginning can be checked. */
export function isJson(text: string, isCut: boolean): boolean {
  if (isCut) return /^\s*(\[\s*)*(\{\s*"|\[\s*["\d-])/.test(text);
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

export function indented(text: string, hasColours = text.length <= MAX_COLOURED): ComponentChildren {
  const tokens = text.match(TOKEN) ?? [];
  let depth = 0;
  const line = (change: number) => {
    depth = Math.max(0, depth + change);
    return `\n${"  ".repeat(Math.min(depth, MAX_DEPTH))}`;
  };
  const parts = tokens.map((token, index) => {
    if (token === "{" || token === "[") return token + line(1);
    if (token === "}" || token === "]") return line(-1) + token;
    if (token === ",") return token + line(0);
    if (token === ":") return ": ";
    if (!hasColours) return token;
    const kind = tokens[index + 1] === ":" ? "key" : token.startsWith('"') ? "string" : "literal";
    // biome-ignore lint/correctness/useJsxKeyInIterable: the tokens never change their order
    return <span class={`json-${kind}`}>{token}</span>;
  });
  return hasColours ? parts : parts.join("");
}
