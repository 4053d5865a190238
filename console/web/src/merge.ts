// Joins the responses of several broker groups into the view of the whole cluster.
import type { Parts } from "./group";
import type { Backlog, Client, Consumer, ConsumerGroup, Election, History, RecordedSubscription, Topic, TopicDetail } from "./types";

/** Merged is a consumer group of the whole cluster. It is partly paused if only some broker groups have paused it. */
export type Merged<Group> = Group & { partlyPaused?: boolean };

/** MergedTopic is a topic of the whole cluster. Nodes of earlier releases send neither its size nor its retention. */
export type MergedTopic = Omit<TopicDetail, Sizes> & Partial<Pick<TopicDetail, Sizes>>;
type Sizes = "bytes" | "retention_seconds" | "retention_bytes";

/** MergedHistory is the history of one or more broker groups. A series may be missing. */
export interface MergedHistory extends Pick<History, "step" | "times" | "untracked"> {
  values: Record<string, (number | null)[] | undefined>;
  latest: Record<string, number | undefined>;
  elections: (Election & { brokerGroup?: string })[];
}

/** InGroup is a row that belongs to one broker group. */
export type InGroup<T> = T & { brokerGroup: string };

/** rowsOf lists the rows of all broker groups. */
export function rowsOf<T, R>(parts: Parts<T>, rows: (value: T) => R[]): InGroup<R>[] {
  return parts.flatMap(({ group, value }) => rows(value).map((row) => ({ ...row, brokerGroup: group })));
}

/** joined combines the rows that have the same key. */
export function joined<T>(rows: T[], key: (row: T) => string, join: (a: T, b: T) => T): T[] {
  const all = new Map<string, T>();
  for (const row of rows) {
    const known = all.get(key(row));
    all.set(key(row), known ? join(known, row) : row);
  }
  return [...all.values()];
}

/** fold combines the responses of the broker groups, two at a time. */
export function fold<T>(parts: Parts<T>, join: (a: T, b: T) => T): T {
  return parts.map((p) => p.value).reduce(join);
}

const sum = (a?: number, b?: number) => (a ?? 0) + (b ?? 0);
const union = (a: string[] = [], b: string[] = []) => [...new Set([...a, ...b])];
const earlier = (a?: string, b?: string) => (!a || (b && Date.parse(b) < Date.parse(a)) ? b : a);

export function mergeTopics(parts: Parts<Topic[]>): Topic[] {
  return joined(parts.flatMap((p) => p.value), (x) => x.name, (a, b) => ({
    ...a, perm: [..."rwx"].filter((bit) => (a.perm + b.perm).includes(bit)).join(""), read_queues: a.read_queues + b.read_queues, write_queues: a.write_queues + b.write_queues,
    messages: a.messages + b.messages, stored: a.stored + b.stored, rate_in: sum(a.rate_in, b.rate_in), rate_out: sum(a.rate_out, b.rate_out),
  }));
}

/** mergeTopic has the shortest retention of the broker groups. */
export function mergeTopic(parts: Parts<MergedTopic>): MergedTopic {
  const shorter = (a?: number, b?: number) => (a && b ? Math.min(a, b) : a || b || a);
  return fold(parts, (a, b) => ({
    ...a, perm: a.perm | b.perm, read_queues: a.read_queues + b.read_queues, write_queues: a.write_queues + b.write_queues, queues: [...a.queues, ...b.queues],
    readers: joined([...a.readers, ...b.readers], (r) => r.group, (r, s) => ({ ...r, lag: r.lag + s.lag, clients: Math.max(r.clients, s.clients) })),
    light_queues: sum(a.light_queues, b.light_queues),
    bytes: a.bytes === undefined || b.bytes === undefined ? undefined : a.bytes + b.bytes, oldest: earlier(a.oldest, b.oldest),
    retention_seconds: shorter(a.retention_seconds, b.retention_seconds), retention_bytes: shorter(a.retention_bytes, b.retention_bytes),
  }));
}

/** backlogOf divides what a consumer group has yet to consume. Nodes before release 0.8 send only its lag and its due retries. */
export function backlogOf(g: Pick<ConsumerGroup, "lag" | "taken" | "retries" | "backlog">): Backlog {
  const b = g.backlog;
  return b && b.ready + b.in_flight + b.retrying > 0 ? b : { ready: g.lag - (g.taken ?? 0), in_flight: g.taken ?? 0, retrying: g.retries };
}

const joinBacklogs = (a: Backlog, b: Backlog): Backlog => ({ ready: a.ready + b.ready, in_flight: a.in_flight + b.in_flight, retrying: a.retrying + b.retrying });

/** joinSubscriptions prefers the broker group that has seen a consumer last. */
function joinSubscriptions(a: RecordedSubscription, b: RecordedSubscription): RecordedSubscription {
  const used = (s: RecordedSubscription) => (s.status === "active" ? Infinity : Date.parse(s.last_used ?? "") || 0);
  const [latest, other] = used(b) > used(a) ? [b, a] : [a, b];
  return { ...other, ...latest, status: latest.status === "abandoned" ? other.status : latest.status, unread: a.unread + b.unread };
}

/** joinGroups takes the larger number of clients and of topics, because the same ones appear in several broker groups. */
function joinGroups(a: Merged<ConsumerGroup>, b: ConsumerGroup): Merged<ConsumerGroup> {
  return {
    name: a.name, system: a.system, enabled: a.enabled && b.enabled, partlyPaused: a.partlyPaused || a.enabled !== b.enabled,
    broadcasts: a.broadcasts || b.broadcasts, contradicts: a.contradicts || b.contradicts, lite_parent: a.lite_parent ?? b.lite_parent, lite_mode: a.lite_mode ?? b.lite_mode,
    clients: Math.max(a.clients, b.clients), topics: Math.max(a.topics, b.topics), lag: a.lag + b.lag, taken: sum(a.taken, b.taken), retries: a.retries + b.retries,
    backlog: joinBacklogs(backlogOf(a), backlogOf(b)), abandoned: sum(a.abandoned, b.abandoned),
    dead_letters: a.dead_letters + b.dead_letters, rate_out: sum(a.rate_out, b.rate_out), lag_seconds: Math.max(a.lag_seconds ?? 0, b.lag_seconds ?? 0),
  };
}

export function mergeGroups(parts: Parts<ConsumerGroup[]>): Merged<ConsumerGroup>[] {
  return joined(parts.flatMap((p) => p.value), (g) => g.name, joinGroups);
}

function joinInstances(a: Consumer["instances"], b: Consumer["instances"]): Consumer["instances"] {
  if (!a || !b) return a ?? b;
  const union = (x: string[] = [], y: string[] = []) => [...new Set([...x, ...y])].sort();
  return {
    skips: joined([...(a.skips ?? []), ...(b.skips ?? [])], (s) => s.topic, (x, y) => ({ ...x, count: x.count + y.count, by: union(x.by, y.by), for: union(x.for, y.for) })),
    filters: joined([...(a.filters ?? []), ...(b.filters ?? [])], (f) => `${f.topic} ${f.filter}`, (x, y) => ({ ...x, clients: union(x.clients, y.clients) })),
    lags: joined([...(a.lags ?? []), ...(b.lags ?? [])], (l) => `${l.topic} ${l.client}`, (x, y) => ({ ...x, lag: x.lag + y.lag, connected: x.connected || y.connected })),
    await_reset: union(a.await_reset, b.await_reset), shared_ids: a.shared_ids ?? b.shared_ids,
  };
}

export function mergeConsumer(parts: Parts<Consumer>): Merged<Consumer> {
  return fold(parts, (a, b) => {
    const members = mergeClients([...a.members, ...b.members]);
    return {
      ...a, ...joinGroups(a, b), members, clients: members.length, queues: [...a.queues, ...b.queues], contradictions: a.contradictions ?? b.contradictions,
      instances: joinInstances(a.instances, b.instances),
      recorded_subscriptions: joined([...(a.recorded_subscriptions ?? []), ...(b.recorded_subscriptions ?? [])], (s) => s.topic, joinSubscriptions),
      subscriptions: joined([...a.subscriptions, ...b.subscriptions], (s) => s.topic, (s) => s), oldest: earlier(a.oldest, b.oldest), oldest_retry: earlier(a.oldest_retry, b.oldest_retry),
    };
  });
}

export function mergeClients(clients: Client[]): Client[] {
  return joined(clients, (c) => c.id, (a, b) => ({ ...a, producer_groups: union(a.producer_groups, b.producer_groups), consumer_groups: union(a.consumer_groups, b.consumer_groups) }));
}

/** worst are the series of which the cluster has the highest value of its broker groups. The disk is that of the fullest one, and all others are sums. */
const worst = ["lag_seconds", "send_p50", "send_p99"];

export function mergeHistories(parts: Parts<History>): MergedHistory {
  const all = parts.map((p) => p.value);
  if (all.length === 1) return all[0];
  // The broker groups take their samples at slightly different times. The chart ends before a point that only some of them have yet.
  const end = (h: History) => h.times[h.times.length - 1];
  const newest = Math.max(...all.map(end));
  const { times, step } = all.filter((h) => end(h) >= newest - h.step).reduce((a, b) => (end(b) < end(a) ? b : a));
  const share = (h: History) => (h.latest.disk_used ?? 0) / (h.latest.disk_total || 1);
  const fullest = all.reduce((a, b) => (share(b) > share(a) ? b : a));
  const combine = (name: string, read: (h: History) => number | null | undefined) => {
    const known = (name.startsWith("disk_") ? [fullest] : all).flatMap((h) => read(h) ?? []);
    return known.length === 0 ? null : worst.includes(name) ? Math.max(...known) : known.reduce(sum);
  };
  const names = union(all.flatMap((h) => Object.keys(h.values)));
  return {
    step, times, untracked: all.some((h) => h.untracked), elections: rowsOf(parts, (h) => h.elections),
    values: Object.fromEntries(names.map((name) => [name, times.map((time) => combine(name, (h) => h.values[name]?.[(time - h.times[0]) / step]))])),
    latest: Object.fromEntries(names.map((name) => [name, combine(name, (h) => h.latest[name]) ?? undefined])),
  };
}
