// Keeps each event in the browser until a node has confirmed it. Its id becomes the record's key.
import { NODES } from "./nodes.js";

export function track(kind, text) {
  const event = { kind, text: text.slice(0, 200).toWellFormed(), time: new Date().toISOString() };
  localStorage.setItem(`event:${crypto.randomUUID()}`, JSON.stringify(event));
}

async function send(node) {
  const waiting = Object.entries(localStorage).filter(([key]) => key.startsWith("event:")).slice(0, 100);
  if (waiting.length === 0) return;

  const response = await fetch(`${node}/v1/topics/events/records`, {
    method: "POST",
    headers: { "Content-Type": "application/json" },
    body: JSON.stringify(waiting.map(([key, event]) => ({ key, value: JSON.parse(event) }))),
    signal: AbortSignal.timeout(10_000),
  });
  // Not `response.ok`: 207 means that only some were written.
  if (response.status !== 200) throw new Error(await response.text());
  for (const [key] of waiting) localStorage.removeItem(key);
}

async function sendForever() {
  for (let failures = 0; ; ) {
    await send(NODES[failures % NODES.length]).catch((error) => console.warn(++failures, error));
    await new Promise((resolve) => setTimeout(resolve, 500));
  }
}
sendForever();
