// The driver of ali-ons, which sends no batches.
'use strict';

const readline = require('readline');
const { Consumer, Producer, Message } = require('ali-ons');

const name = process.env.ROW_NAME;
const options = {
  nameSrv: process.env.ROW_ADDRESS,
  accessKey: process.env.ROCKETMQ_ACCESS_KEY,
  secretKey: process.env.ROCKETMQ_SECRET_KEY,
  httpclient: { request() { throw new Error('the NameServer is given'); } },
  logger: { info() {}, debug() {}, warn() {}, error: console.error },
};
const write = answer => process.stdout.write(JSON.stringify(answer) + '\n');
const seen = new Set();
const producer = new Producer({ ...options, producerGroup: name });
producer.on('error', console.error);

async function consume() {
  const consumer = new Consumer({ ...options, consumerGroup: name });
  consumer.on('error', console.error);
  consumer.subscribe(name, '*', async message => {
    const body = message.body.toString();
    const fails = !seen.has(body) && body.includes('fails=1');
    seen.add(body);
    write({ got: [{ body, fails }] });
    if (fails) throw new Error('the listener fails');
  });
  await consumer.ready();
}

async function main() {
  for await (const line of readline.createInterface({ input: process.stdin })) {
    const request = JSON.parse(line);
    try {
      await (request.do === 'push' ? consume() : producer.send(new Message(name, request.body)));
      write({ n: request.n });
    } catch (error) {
      write({ n: request.n, error: String(error) });
    }
  }
  process.exit(0); // the client leaves timers behind
}

main();
