//! The driver of the Rust client: reads a request from each line of its input and answers with a line.
//! The client has no push consumer, recalls nothing, and cannot change how long a message is taken.
use std::collections::HashMap;
use std::error::Error;
use std::io::Write;
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use rocketmq::conf::{ClientOption, ProducerOption, SimpleConsumerOption};
use rocketmq::model::common::{FilterExpression, FilterType};
use rocketmq::model::message::{MessageBuilder, MessageView};
use rocketmq::model::transaction::{Transaction, TransactionResolution};
use rocketmq::{Producer, SimpleConsumer};
use serde_json::{json, Value};
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::sync::Mutex;

type Outcome = Result<Value, Box<dyn Error + Send + Sync>>;

struct Consumer {
    client: SimpleConsumer,
    topic: String,
    filter: FilterExpression,
}

#[derive(Default)]
struct Driver {
    endpoint: String,
    producer: Mutex<Option<Arc<Producer>>>,
    consumers: Mutex<HashMap<String, Arc<Consumer>>>,
    held: Mutex<Vec<(Arc<Consumer>, Arc<MessageView>)>>,
}

fn text(r: &Value, name: &str) -> String {
    r[name].as_str().unwrap_or_default().to_string()
}

fn millis() -> u128 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_millis()
}

/// The verdict that a body gives to the question for it, as in "a check=commit".
fn check(body: &[u8]) -> TransactionResolution {
    match String::from_utf8_lossy(body).split("check=").nth(1) {
        Some("commit") => TransactionResolution::COMMIT,
        Some("rollback") => TransactionResolution::ROLLBACK,
        _ => TransactionResolution::UNKNOWN,
    }
}

impl Driver {
    fn client(&self) -> ClientOption {
        let mut o = ClientOption::default();
        o.set_access_url(self.endpoint.clone());
        o.set_enable_tls(false);
        if let Some(user) = std::env::var("ROCKETMQ_ACCESS_KEY").ok().filter(|user| !user.is_empty()) {
            o.set_access_key(user);
            o.set_secret_key(std::env::var("ROCKETMQ_SECRET_KEY").unwrap_or_default());
        }
        o
    }

    /// The producer, which begins with the first message.
    async fn producer(&self) -> Result<Arc<Producer>, Box<dyn Error + Send + Sync>> {
        let mut started = self.producer.lock().await;
        if started.is_none() {
            let mut p = Producer::new_transaction_producer(ProducerOption::default(), self.client(), Box::new(|_, m| check(m.body())))?;
            p.start().await?;
            *started = Some(Arc::new(p));
        }
        Ok(started.clone().unwrap())
    }

    /// Stores a message. One with a verdict is a transaction; "none" leaves it open.
    async fn send(&self, r: &Value) -> Outcome {
        let verdict = text(r, "verdict");
        let mut m = MessageBuilder::builder().set_topic(text(r, "topic")).set_body(text(r, "body").into_bytes());
        if r["tag"].is_string() {
            m = m.set_tag(text(r, "tag"));
        }
        if let Some(keys) = r["keys"].as_array() {
            m = m.set_keys(keys.iter().filter_map(|k| k.as_str()).collect::<Vec<_>>());
        }
        if let Some(all) = r["properties"].as_object() {
            m = m.set_properties(all.iter().map(|(k, v)| (k.clone(), v.as_str().unwrap_or_default().to_string())).collect::<HashMap<_, _>>());
        }
        if r["lane"].is_string() {
            m = m.set_message_group(text(r, "lane"));
        }
        if let Some(after) = r["after"].as_u64() {
            m = m.set_delivery_timestamp((millis() as u64 + after).div_ceil(1000) as i64);
        }
        let producer = self.producer().await?;
        if verdict.is_empty() {
            return Ok(json!({"id": producer.send(m.build()?).await?.message_id()}));
        }
        let transaction = producer.send_transaction_message(m.enable_transaction().build()?).await?;
        let id = transaction.message_id().to_string();
        match verdict.as_str() {
            "commit" => transaction.commit().await?,
            "rollback" => transaction.rollback().await?,
            _ => (),
        }
        Ok(json!({"id": id}))
    }

    async fn simple(&self, r: &Value) -> Outcome {
        let (group, topic) = (text(r, "group"), text(r, "topic"));
        let mut o = SimpleConsumerOption::default();
        o.set_consumer_group(group.clone());
        o.set_topics(vec![topic.clone()]);
        let mut c = self.client();
        c.set_long_polling_timeout(Duration::from_millis(r["wait"].as_u64().unwrap_or(5000)));
        let mut client = SimpleConsumer::new(o, c)?;
        client.start().await?;
        let kind = if r["sql"].as_bool().unwrap_or(false) { FilterType::Sql } else { FilterType::Tag };
        self.consumers.lock().await.insert(group, Arc::new(Consumer { client, topic, filter: FilterExpression::new(kind, text(r, "filter")) }));
        Ok(json!({}))
    }

    async fn receive(&self, r: &Value) -> Outcome {
        let group = text(r, "group");
        let consumer = self.consumers.lock().await.get(&group).cloned().ok_or("no such consumer")?;
        let lease = Duration::from_millis(r["lease"].as_u64().unwrap_or(30000));
        let all = consumer.client.receive_with(&consumer.topic, &consumer.filter, r["most"].as_i64().unwrap_or(1) as i32, lease).await?;
        let mut got = Vec::new();
        let mut held = self.held.lock().await;
        for m in all {
            got.push(json!({"ref": held.len() + 1, "at": millis() as u64, "group": group, "topic": m.topic(), "id": m.message_id(), "body": String::from_utf8_lossy(m.body()),
                "tag": m.tag().unwrap_or_default(), "keys": m.keys(), "lane": m.message_group().unwrap_or_default(), "attempt": m.delivery_attempt(), "properties": m.properties()}));
            held.push((consumer.clone(), Arc::new(m)));
        }
        Ok(json!({"got": got}))
    }

    async fn ack(&self, r: &Value) -> Outcome {
        let index = r["ref"].as_u64().ok_or("which message?")? as usize - 1;
        let (consumer, message) = self.held.lock().await[index].clone(); // a slow acknowledgement must not block receives
        consumer.client.ack(&*message).await?;
        Ok(json!({}))
    }

    async fn serve(&self, r: Value) -> Value {
        let outcome = match text(&r, "do").as_str() {
            "send" => self.send(&r).await,
            "simple" => self.simple(&r).await,
            "receive" => self.receive(&r).await,
            "ack" => self.ack(&r).await,
            other => Err(format!("the Rust client cannot {other}").into()),
        };
        let mut answer = outcome.unwrap_or_else(|e| json!({"error": e.to_string()}));
        answer["n"] = r["n"].clone();
        answer
    }
}

#[tokio::main]
async fn main() {
    let driver = Arc::new(Driver { endpoint: std::env::args().nth(1).expect("usage: driver ENDPOINT"), ..Default::default() });
    let mut lines = BufReader::new(tokio::io::stdin()).lines();
    while let Ok(Some(line)) = lines.next_line().await {
        let (driver, request) = (driver.clone(), serde_json::from_str(&line).expect("a request"));
        tokio::spawn(async move {
            let answer = driver.serve(request).await;
            let mut out = std::io::stdout().lock();
            writeln!(out, "{answer}").and_then(|_| out.flush()).expect("nobody reads the answers");
        });
    }
}
