// Readers on KafkaJS, which always needs a group: watcher.js BOOTSTRAP READER...
// python/watcher.py describes the arguments and the output.

const { writeSync } = require('node:fs')
const { Kafka, logLevel } = require('kafkajs')

function say(...words) {
  writeSync(1, words.join(' ').replaceAll('\n', ' ') + '\n')
}

async function read(bootstrap, name, topics) {
  const kafka = new Kafka({ clientId: name, brokers: bootstrap.split(','), logLevel: logLevel.NOTHING })
  const consumer = kafka.consumer({ groupId: name })
  consumer.on(consumer.events.CRASH, ({ payload }) => say(name, 'error', payload.error))
  await consumer.connect()
  await consumer.subscribe({ topics, fromBeginning: true })
  await consumer.run({
    eachMessage: async ({ topic, partition, message }) => say(name, 'got', topic, partition, message.offset, message.value)
  })
}

const [bootstrap, ...readers] = process.argv.slice(2)
for (const reader of readers) {
  const [name, , ...topics] = reader.split(':')
  read(bootstrap, name, topics).catch(error => say(name, 'error', error))
}
process.stdin.on('end', () => process.exit(0)).resume()
