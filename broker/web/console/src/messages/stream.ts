// Reads the Server-Sent Events of a search or a live tail. `EventSource` would hide the message of a rejection.

import { request } from "../request";

export type ServerEvent = { event: string; data?: string; id?: string };

function parse(block: string): ServerEvent {
  const fields: Record<string, string> = {};
  for (const line of block.split("\n")) {
    const colon = line.indexOf(":");
    const [name, value] = [line.slice(0, colon), line.slice(colon + 1).replace(/^ /, "")];
    fields[name] = name in fields ? `${fields[name]}\n${value}` : value;
  }
  return { event: "record", ...fields };
}

/** Calls `handle` for each event until the stream ends. */
export async function readEvents(
  address: string,
  signal: AbortSignal | undefined,
  handle: (event: ServerEvent) => void,
) {
  const { body } = await request(address, { signal });
  const reader = body?.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (let part = await reader?.read(); part && !part.done; part = await reader?.read()) {
    const blocks = (rest + part.value).split("\n\n");
    rest = blocks.pop() ?? "";
    for (const block of blocks) handle(parse(block));
  }
}
