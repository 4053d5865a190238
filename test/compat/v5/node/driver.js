// The driver of the Node client: reads a request from each line of its input and answers with a line.
'use strict';

const readline = require('readline');
const { ConsumeResult, ConsumeResultSuspend, FilterExpression, LitePushConsumerImpl, OffsetOption, Producer, PushConsumer, SimpleConsumer } =
  require('rocketmq-client-nodejs');

const endpoints = process.argv[2];
const requestTimeout = 1000 * Number(process.env.REQUEST_TIMEOUT);
const quiet = { info() {}, debug() {}, warn() {}, error() {} };
const COMMIT = 1, ROLLBACK = 2, SQL = 2, TAG = 1; // the numbers of TransactionResolution and FilterType
const { ROCKETMQ_ACCESS_KEY: accessKey, ROCKETMQ_SECRET_KEY: accessSecret } = process.env;
const sessionCredentials = accessKey ? { accessKey, accessSecret } : undefined;
const sslEnabled = Boolean(process.env.DRIVER_TLS);
const options = { endpoints, requestTimeout, sslEnabled, sessionCredentials, namespace: '', logger: process.env.VERBOSE ? console : quiet };
const clients = new Map();
const held = [];
const suspended = new Set();

const write = answer => process.stdout.write(JSON.stringify(answer) + '\n');
const sleep = millis => new Promise(resolve => setTimeout(resolve, millis));
const block = millis => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, millis);

// word is the value that a body gives to a name, as in "a fails=2".
function word(body, name) {
  const found = body.split(' ').find(w => w.startsWith(name + '='));
  return found ? found.slice(name.length + 1) : '';
}

const view = (group, m) => ({ at: Date.now(), group, topic: m.topic, id: m.messageId, body: m.body.toString(), tag: m.tag, keys: m.keys,
  lane: m.messageGroup, lite: m.liteTopic, priority: m.priority, attempt: m.deliveryAttempt, properties: Object.fromEntries(m.properties) });

// producer begins with the first message.
let starting;
function producer(topic) {
  starting ??= (async () => {
    const check = async m => ({ commit: COMMIT, rollback: ROLLBACK }[word(m.body.toString(), 'check')] ?? 0);
    const p = new Producer({ ...options, topics: [topic], checker: { check } });
    await p.startup();
    clients.set('producer', p);
    return p;
  })();
  return starting;
}

function subscriptions(r) {
  return new Map([[r.topic, new FilterExpression(r.filter ?? '*', r.sql ? SQL : TAG)]]);
}

// listener does what the bodies say: "fails=2" fails twice, "takes=500" takes so many milliseconds, "suspends=500" suspends once for so many.
const listener = (group, synchronous) => ({
  async consume(m) {
    const body = m.body.toString();
    const fails = m.deliveryAttempt <= Number(word(body, 'fails'));
    write({ got: [{ ...view(group, m), fails }] });
    if (word(body, 'suspends') && !suspended.has(m.messageId)) {
      suspended.add(m.messageId);
      return ConsumeResultSuspend.of(Number(word(body, 'suspends')));
    }
    await (synchronous ? block : sleep)(Number(word(body, 'takes')));
    return fails ? ConsumeResult.FAILURE : ConsumeResult.SUCCESS;
  },
});

const starts = { min: () => OffsetOption.MIN_OFFSET, max: () => OffsetOption.MAX_OFFSET, offset: OffsetOption.ofOffset, tail: OffsetOption.ofTailN,
  time: OffsetOption.ofTimestamp };

const actions = {
  // send stores a message. One with a verdict is a transaction; "none" leaves it open.
  async send(r) {
    const p = await producer(r.topic);
    const message = { topic: r.topic, body: Buffer.from(r.body), tag: r.tag, keys: r.keys, messageGroup: r.lane, delay: r.after,
      liteTopic: r.lite, priority: r.priority, properties: new Map(Object.entries(r.properties ?? {})) };
    let receipt;
    if (!r.verdict) {
      receipt = await p.send(message);
    } else {
      const transaction = p.beginTransaction();
      receipt = await p.send(message, transaction);
      if (r.verdict === 'commit') await transaction.commit();
      if (r.verdict === 'rollback') await transaction.rollback();
    }
    return { id: receipt.messageId, handle: receipt.recallHandle };
  },
  async recall(r) {
    const receipt = await (await producer(r.topic)).recallMessage(r.topic, r.handle);
    return { id: receipt.messageId };
  },
  async push(r) {
    const consumer = new PushConsumer({ ...options, consumerGroup: r.group.split('/')[0], subscriptions: subscriptions(r),
      messageListener: listener(r.group, r.synchronous) });
    await consumer.startup();
    clients.set(r.group, consumer);
  },
  async litePush(r) {
    const consumer = new LitePushConsumerImpl({ ...options, consumerGroup: r.group.split('/')[0], bindTopic: r.topic, messageListener: listener(r.group) });
    await consumer.startup();
    clients.set(r.group, consumer);
  },
  subscribe: r => clients.get(r.group).subscribeLite(r.lite, starts[r.from]?.(r.at)),
  unsubscribe: r => clients.get(r.group).unsubscribeLite(r.lite),
  async simple(r) {
    const consumer = new SimpleConsumer({ ...options, consumerGroup: r.group.split('/')[0], subscriptions: subscriptions(r), awaitDuration: r.wait });
    await consumer.startup();
    clients.set(r.group, consumer);
  },
  async receive(r) {
    const consumer = clients.get(r.group);
    const messages = await consumer.receive(r.most, r.lease);
    return { got: messages.map(message => ({ ...view(r.group, message), ref: held.push({ consumer, message }) })) };
  },
  ack: r => held[r.ref - 1].consumer.ack(held[r.ref - 1].message),
  change: r => held[r.ref - 1].consumer.changeInvisibleDuration(held[r.ref - 1].message, r.lease),
  async stop(r) {
    const client = clients.get(r.group);
    clients.delete(r.group);
    await client.shutdown();
  },
};

async function serve(r) {
  let answer;
  try {
    answer = await actions[r.do](r);
  } catch (error) {
    answer = { error: String(error) };
  }
  write({ ...answer, n: r.n });
}

const lines = readline.createInterface({ input: process.stdin });
const working = [];
lines.on('line', line => working.push(serve(JSON.parse(line))));
lines.on('close', async () => {
  await Promise.allSettled(working);
  await Promise.race([Promise.allSettled([...clients.values()].map(client => client.shutdown())), sleep(20000)]);
  process.exit(0); // the client leaves timers behind
});
