// One member of a group: member.js CLIENT VARIANT BOOTSTRAP GROUP TOPIC NAME [INSTANCE]; python/member.py has the words it says.

const { readFileSync, writeSync } = require('node:fs')

const SESSION_MS = 6000
const HEARTBEAT_MS = 500

// How clients connect; python/security.py describes the file.
const security = process.env.INTEROP_SECURITY ? JSON.parse(readFileSync(process.env.INTEROP_SECURITY)) : {}
const tls = security.ca && {
  ca: readFileSync(security.ca),
  ...(security.key ? { cert: readFileSync(security.certificate), key: readFileSync(security.key) } : {})
}

function say(...words) {
  writeSync(1, words.join(' ').replaceAll('\n', ' ') + '\n')
}

function assigned(partitions) {
  say('assigned', [...(partitions ?? [])].sort((a, b) => a - b).join(','))
}

const leaving = new Promise(resolve => process.stdin.on('end', resolve).resume())

async function kafkajs({ bootstrap, group, topic, name }) {
  const { Kafka, logLevel } = require('kafkajs')
  const kafka = new Kafka({
    clientId: name,
    brokers: bootstrap.split(','),
    ssl: tls,
    sasl: security.user && {
      mechanism: security['sasl.mechanism'].toLowerCase(),
      username: security.user,
      password: security.password
    },
    logLevel: logLevel.NOTHING,
    // Tries often, and in all for the 9 s that it does by itself.
    retry: { initialRetryTime: 100, maxRetryTime: 500, retries: 20 }
  })
  const consumer = kafka.consumer({
    groupId: group,
    sessionTimeout: SESSION_MS,
    rebalanceTimeout: SESSION_MS,
    heartbeatInterval: HEARTBEAT_MS,
    metadataMaxAge: 1000,
    maxWaitTimeInMs: 200
  })
  consumer.on(consumer.events.GROUP_JOIN, ({ payload }) => assigned(payload.memberAssignment[topic]))
  consumer.on(consumer.events.REBALANCING, () => assigned([]))
  // Only this event proves a commit. Once the consumer stops, `commitOffsets` returns without an error even if it has failed.
  consumer.on(consumer.events.COMMIT_OFFSETS, ({ payload: { topics } }) => {
    for (const { partition, offset } of topics[0].partitions) say('committed', partition, offset)
  })
  consumer.on(consumer.events.CRASH, ({ payload: { error, restart } }) => {
    if (restart) return
    console.error(error)
    process.exit(1)
  })
  await consumer.connect()
  await consumer.subscribe({ topics: [topic], fromBeginning: true })
  await consumer.run({
    autoCommit: false,
    eachBatch: async ({ batch: { partition, messages }, isStale, isRunning }) => {
      if (isStale() || !isRunning()) return
      for (const { offset, value } of messages) say('got', partition, offset, value.toString())
      const next = String(BigInt(messages.at(-1).offset) + 1n)
      try {
        await consumer.commitOffsets([{ topic, partition, offset: next }])
      } catch (error) {
        say('commit-failed', error)
        // KafkaJS joins again after an error about a rebalance, but does not recognize it inside the wrapper of its own retries.
        throw error.cause ?? error
      }
    }
  })
  await leaving
  await consumer.disconnect()
}

async function commitMessage(message) {
  try {
    await message.commit()
    say('committed', message.partition, message.offset + 1n)
  } catch (error) {
    say('commit-failed', error)
  }
}

async function platformatic({ variant, bootstrap, group, topic, name, instance }) {
  const { Consumer, stringDeserializers } = await import('@platformatic/kafka')
  const consumer = new Consumer({
    clientId: name,
    groupId: group,
    bootstrapBrokers: bootstrap.split(','),
    ...(tls ? { tls } : {}),
    ...(security.user
      ? { sasl: { mechanism: security['sasl.mechanism'], username: security.user, password: security.password } }
      : {}),
    deserializers: stringDeserializers,
    autocommit: false,
    metadataMaxAge: 1000,
    maxWaitTime: 200,
    ...(variant === 'consumer'
      ? { groupProtocol: 'consumer' }
      : { sessionTimeout: SESSION_MS, rebalanceTimeout: SESSION_MS, heartbeatInterval: HEARTBEAT_MS }),
    ...(instance ? { groupInstanceId: instance } : {})
  })
  // A stream keeps the records that it fetched before a rebalance, also of lost partitions. Dropping only those would leave a gap if
  // the partition came back. So each assignment gets a new stream, which starts at the committed offsets.
  let isStreamOutdated = false
  // Without this, the end of a stream would end the subscription, and the next one would cause a rebalance.
  consumer.topics.track(topic)
  // A new stream repeats the records whose commit has failed.
  let positions = new Map()
  const take = () => {
    const partitions = consumer.assignments?.find(one => one.topic === topic)?.partitions ?? []
    const same = partitions.length === positions.size && partitions.every(one => positions.has(one))
    if (same && variant === 'consumer') return
    isStreamOutdated = true
    positions = new Map(partitions.map(one => [one, positions.get(one) ?? 0n]))
    assigned(partitions)
  }
  if (variant === 'consumer') {
    // It tells nobody of assignments after the first.
    setInterval(take, 20)
  } else {
    consumer.on('consumer:group:join', take)
    consumer.on('consumer:group:rebalance', () => assigned([]))
  }
  let stream, isLeaving
  leaving.then(() => {
    isLeaving = true
    stream?.close()
  })
  // A broker that is away longer than the client retries ends the stream: the application opens another.
  while (!isLeaving) {
    try {
      isStreamOutdated = false
      stream = await consumer.consume({ topics: [topic], mode: 'committed', fallbackMode: 'earliest' })
      const uncommitted = new Map()
      for await (const message of stream) {
        if (variant === 'consumer') take()
        if (isStreamOutdated) break
        if (message.offset >= positions.get(message.partition)) {
          positions.set(message.partition, message.offset + 1n)
          say('got', message.partition, message.offset, message.value)
          uncommitted.set(message.partition, message)
        }
        // With a commit for each record, it could not keep up with the writer on a slow disk.
        if (stream.readableLength > 0) continue
        await Promise.all([...uncommitted.values()].map(commitMessage))
        uncommitted.clear()
      }
    } catch (error) {
      say('commit-failed', 'the stream ended:', error)
    }
  }
  await consumer.close(true)
}

async function main() {
  const [client, variant, bootstrap, group, topic, name, instance] = process.argv.slice(2)
  await { kafkajs, platformatic }[client]({ variant, bootstrap, group, topic, name, instance })
  say('left')
  process.exit(0)
}

main()
