// The topics, records and groups of a small shop.

/** Orders are one second apart, from this time on. Order N has the offset N / 3 in partition N % 3. */
export const FIRST_ORDER = Math.floor(Date.now() / 60_000) * 60_000 - 3_600_000;
export const ORDERS = 600;

const CITIES = ["Lisbon", "Kraków", "Oslo", "Zürich", "Turin", "Ghent", "Porto"];

function order(number) {
  const price = ((number * 37) % 400) + (number % 100 === 7 ? 400.5 : 0);
  const items = [{ sku: `SKU-${1000 + ((number * 13) % 90)}`, quantity: 1 + (number % 3) }];
  return {
    key: `customer-${number % 41}`,
    partition: number % 3,
    timestamp: FIRST_ORDER + number * 1000,
    headers: [["source", number % 200 === 0 ? "phone" : "web"]],
    value: { order: `order-${number}`, price, city: CITIES[number % CITIES.length], paid: number % 4 > 0, items },
  };
}

export async function produce(node, topic, records) {
  const request = { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify(records) };
  const response = await fetch(`${node.origin}/v1/topics/${topic}/records`, request);
  if (response.status !== 200) throw new Error(await response.text());
}

export async function openShop(node) {
  await node.run("topic create orders payments -p 3 -r 3 -c retention.ms=30d");
  await node.run("topic create inventory.changes -p 2 -r 3 -c cleanup.policy=compact");
  await produce(
    node,
    "orders",
    Array.from({ length: ORDERS }, (_, number) => order(number)),
  );
  await node.run("group reset billing -t orders --to 150 --yes");
  await node.run("group reset warehouse -t orders -t inventory.changes --to -4 --yes");
}
