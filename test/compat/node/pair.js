// A producer and a push consumer of ali-ons with their default settings that run while a cluster is disturbed and keep a
// journal; test/compat/cmd/pair judges it. Arguments: namesrv=ADDRESS topic=NAME journal=FILE duration=SECONDS
// drain=SECONDS rate=PER_SECOND lanes=N. It ends early, with its journal complete, when it is asked to terminate.
'use strict';

const fs = require('fs');
const { Consumer, Producer, Message } = require('ali-ons');

const options = { journal: 'pair.jsonl', duration: '60', drain: '90', rate: '50', lanes: '16' };
for (const argument of process.argv.slice(2)) {
  const at = argument.indexOf('=');
  options[argument.slice(0, at)] = argument.slice(at + 1);
}
// The producer's settings: producer.sendMsgTimeout=1000.
const settings = Object.fromEntries(Object.entries(options).filter(([key]) => key.startsWith('producer.'))
  .map(([key, value]) => [key.slice('producer.'.length), JSON.parse(value)]));
const name = `pair_node_${Date.now().toString(16)}_${process.pid}`;
const journal = fs.createWriteStream(options.journal);
const seen = new Set(); // delivered
const open = new Set(); // acked and not delivered
let stopped = false;
process.on('SIGTERM', () => { stopped = true; });

const sleep = millis => new Promise(resolve => setTimeout(resolve, millis));
const now = () => Math.round((performance.timeOrigin + performance.now()) * 1000);
const add = event => journal.write(JSON.stringify({ at: now(), queue: 0, offset: 0, ...event }) + '\n');

const quiet = { info() {}, debug() {}, warn() {}, error() {} }; // errors of sends are in the journal
const client = {
  nameSrv: options.namesrv.split(';'),
  accessKey: process.env.ROCKETMQ_ACCESS_KEY,
  secretKey: process.env.ROCKETMQ_SECRET_KEY,
  httpclient: { request() { throw new Error('the NameServer is given'); } },
  logger: quiet,
};

async function sendOne(producer, lane, seq) {
  const id = `${name}-${lane}-${seq}`;
  const begin = Date.now();
  try {
    const result = await producer.send(new Message(options.topic, id));
    add({ event: 'ack', id, lane, seq, broker: result.messageQueue.brokerName, queue: Number(result.messageQueue.queueId),
      offset: result.queueOffset, millis: Date.now() - begin });
    if (!seen.has(id)) open.add(id);
  } catch (err) {
    add({ event: 'error', id, lane, seq, millis: Date.now() - begin, error: String(err.message) });
  }
}

// run is one lane: it waits for its answers and does not catch up afterwards.
async function run(producer, lane, begin, end) {
  const interval = 1000 * options.lanes / options.rate;
  let next = begin + interval * (lane - 1) / options.lanes;
  for (let seq = 1; !stopped && next < end; seq++) {
    await sleep(Math.max(0, next - Date.now()));
    await sendOne(producer, lane, seq);
    next = Math.max(next + interval, Date.now());
  }
}

async function main() {
  const consumer = new Consumer({ ...client, consumerGroup: `${name}_c`,
    consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET' }); // not the default, so that none is passed over
  consumer.on('error', () => {});
  consumer.subscribe(options.topic, '*', async (message, queue) => {
    const id = message.body.toString();
    add({ event: 'delivered', id, broker: queue.brokerName, queue: message.queueId, offset: Number(message.queueOffset) });
    seen.add(id);
    open.delete(id);
  });
  const producer = new Producer({ ...client, producerGroup: `${name}_p`, ...settings });
  producer.on('error', () => {});
  await producer.ready();

  const begin = Date.now();
  const end = begin + options.duration * 1000;
  await Promise.all(Array.from({ length: Number(options.lanes) }, (_, n) => run(producer, n + 1, begin, end)));
  add({ event: 'end' });
  for (const deadline = Date.now() + options.drain * 1000; open.size > 0 && Date.now() < deadline;) await sleep(100);
  journal.end(() => process.exit(open.size > 0 ? 1 : 0)); // the client leaves timers behind
}

main().catch(err => {
  console.error(err);
  process.exit(1);
});
