// Opens transactions with the oldest versions of Kafka's requests. Neither the command line nor the HTTP API can do that.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { connect as connectWithTls } from "node:tls";
import { eventually } from "./browser.js";

const [FIND_COORDINATOR, INIT_PRODUCER_ID, ADD_PARTITIONS_TO_TXN] = [10, 22, 24];
const TRANSACTIONAL_ID = Buffer.of(1);

function integer(bytes, value) {
  const buffer = Buffer.alloc(bytes);
  buffer.writeIntBE(value, 0, bytes);
  return buffer;
}

const string = (text) => Buffer.concat([integer(2, Buffer.byteLength(text)), Buffer.from(text)]);
const array = (items) => Buffer.concat([integer(4, items.length), ...items]);

/** Sends one request, and returns its response after the throttle time. */
async function call({ tls }, port, key, ...fields) {
  const file = (name) => readFileSync(join(tls, name));
  const host = "127.0.0.1";
  const socket = tls
    ? connectWithTls({ host, port, ca: file("ca.crt"), cert: file("tls.crt"), key: file("tls.key") })
    : connect(port, host);
  const request = Buffer.concat([integer(2, key), integer(2, 1), integer(4, 0), string("test"), ...fields]);
  socket.write(Buffer.concat([integer(4, request.length), request]));
  let response = Buffer.alloc(0);
  for await (const piece of socket) {
    response = Buffer.concat([response, piece]);
    if (response.length >= 4 && response.length === 4 + response.readInt32BE()) return response.subarray(12);
  }
  throw new Error(`the node has closed the connection after request ${key}`);
}

/** Starts a producer with a transactional id. With a topic, it opens a transaction in some of its partitions. */
export function startProducer(node, id, topic, partitions) {
  return eventually(async () => {
    const found = await call(node, Number(node.kafka.split(":").pop()), FIND_COORDINATOR, string(id), TRANSACTIONAL_ID);
    assert.equal(found.readInt16BE(), 0);
    const port = found.readInt32BE(found.length - 4);
    const started = await call(node, port, INIT_PRODUCER_ID, string(id), integer(4, 600_000));
    assert.equal(started.readInt16BE(), 0);
    if (!topic) return;
    const topics = array([Buffer.concat([string(topic), array(partitions.map((index) => integer(4, index)))])]);
    const added = await call(node, port, ADD_PARTITIONS_TO_TXN, string(id), started.subarray(2, 12), topics);
    assert.equal(added.readInt16BE(added.length - 2), 0);
  });
}
