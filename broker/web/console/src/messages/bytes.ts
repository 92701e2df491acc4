// Keys, values and headers that are not text. The node sends all that is valid UTF-8 as text, which includes most numbers
// in binary form and much of Avro and Protobuf.

import { visible } from "../hidden";

/** Control characters, but for tabs, line ends, and the escape character, which text with colours has. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: they are what it looks for
const BINARY = /(?![\t\n\r\u{1b}])\p{Cc}/u;

/** Text, or bytes that are not text. */
export type Content = string | Uint8Array;

export const bytesOf = (content: Content) =>
  typeof content === "string" ? new TextEncoder().encode(content) : content;

/** Returns what the node has sent in one of its two forms. */
export function contentOf(text: string | null | undefined, base64?: string): Content | undefined {
  if (base64 !== undefined) return Uint8Array.from(atob(base64), (letter) => letter.charCodeAt(0));
  return text == null ? undefined : BINARY.test(text) ? bytesOf(text) : text;
}

const digits = (byte: number) => byte.toString(16).padStart(2, "0");
const hex = (bytes: Uint8Array) => Array.from(bytes, digits).join(" ");

/** Returns the beginning of text, or of bytes in hex. */
export function beginning(content: Content, length: number): string {
  const text = typeof content === "string" ? visible(content.slice(0, length + 1)) : hex(content.subarray(0, length));
  return text.length > length ? `${text.slice(0, length)}…` : text;
}

/** Reads bytes as Kafka's serializers write integers. Large ones are left out: other bytes of that size would look like them. */
export function integerOf(content: Content): { type: string; value: string } | undefined {
  if (typeof content === "string" || ![4, 8].includes(content.length) || ![0, 0xff].includes(content[0] ?? 1)) return;
  const view = new DataView(content.buffer, content.byteOffset, content.length);
  return {
    type: `int${content.length * 8}`,
    value: String(content.length === 4 ? view.getInt32(0) : view.getBigInt64(0)),
  };
}

export function dump(bytes: Uint8Array): string {
  return Array.from({ length: Math.ceil(bytes.length / 16) }, (_, line) => {
    const part = bytes.subarray(line * 16, line * 16 + 16);
    const letters = String.fromCharCode(...part).replace(/[^ -~]/g, ".");
    return `${(line * 16).toString(16).padStart(6, "0")}  ${hex(part).padEnd(47)}  ${letters}`;
  }).join("\n");
}
