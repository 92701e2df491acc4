// Calls `onEvent` once for each new event, and goes on at another node if one fails.
import { NODES } from "./nodes.js";

export function follow(onEvent, onState) {
  const seen = new Set();
  const query = new URLSearchParams({ topic: "tagged" });

  function connect(attempt) {
    const tail = new EventSource(`${NODES[attempt % NODES.length]}/v1/tail?${query}`);
    tail.onopen = () => onState("live");
    tail.onerror = () => {
      tail.close();
      onState("connecting");
      setTimeout(connect, 500, attempt + 1);
    };
    tail.addEventListener("position", ({ lastEventId }) => query.set("cursor", lastEventId));
    tail.onmessage = ({ data, lastEventId }) => {
      if (lastEventId) query.set("cursor", lastEventId);
      const { key, value } = JSON.parse(data);
      if (seen.has(key)) return;

      seen.add(key);
      if (seen.size > 100_000) seen.delete(seen.values().next().value);
      onEvent(value);
    };
  }
  connect(0);
}
