// Reports of raftmq bench, as they come from a file of the reader: nothing in them is taken for granted.
export interface Latency { mean: number; p50: number; p99: number; p999: number; max: number } // in µs
export interface Step { at: number; rate: number; p50: number; p99: number; max: number } // at in s since the start of the run
export interface Run {
  name: string; rate: number; megabytes: number; latency?: Latency; errors: number; gap?: number; lost?: number; duplicates?: number; interrupted: boolean;
  steps: Step[]; faults: { name: string; at: number }[]; notes: string[];
}
export interface Report { file: string; label: string; started: string; host: string; cpu: string; cores: number; tool: string; command: string[]; brokers: string[]; runs: Run[] }

/** Unreadable is why a file is no report: a kind for the words of the page, and what is named there. */
export class Unreadable extends Error {
  constructor(readonly kind: "noReport" | "otherFormat" | "tooLong", readonly what = "") {
    super(kind);
  }
}

const format = 1;
const bytesMax = 128 << 20;

/** open reads a file that the reader chose. It stays in the browser. */
export async function open(file: File): Promise<Report> {
  if (file.size > bytesMax) throw new Unreadable("tooLong");
  return parse(file.name, decoded(new Uint8Array(await file.arrayBuffer())));
}

/** decoded is text in UTF-8, or in UTF-16 as PowerShell writes what it redirects. */
function decoded(bytes: Uint8Array): string {
  const start = (bytes[0] << 8) | bytes[1];
  return new TextDecoder(start === 0xfffe ? "utf-16le" : start === 0xfeff ? "utf-16be" : "utf-8").decode(bytes);
}

export function parse(file: string, text: string): Report {
  let all: Loose;
  try {
    all = object(JSON.parse(text));
  } catch {
    throw new Unreadable("noReport");
  }
  if (all.raftmq_bench === undefined) throw new Unreadable("noReport");
  if (all.raftmq_bench !== format) throw new Unreadable("otherFormat", word(all.raftmq_bench));
  const machine = object(all.environment);
  return {
    file, label: word(all.label), started: word(all.started), host: word(machine.host), cpu: word(machine.cpu), cores: number(machine.cores), tool: word(machine.tool),
    command: list(all.command).map(word),
    brokers: list(machine.brokers).map((b) => [object(b).name, object(b).version].map(word).join(" ").trim()),
    runs: list(all.runs).map(run),
  };
}

function run(of: unknown): Run {
  const r = object(of);
  const main = object(list(r.streams)[0]);
  const l = object(main.latency);
  const checks = r.checks === undefined ? undefined : object(r.checks);
  const series = list(main.series).map(object).filter((p) => number(p.seconds) > 0);
  const whole = number(series[0]?.seconds) / 2; // the last step may be a stump
  return {
    name: word(r.name), rate: number(main.messages_per_second), megabytes: number(main.mb_per_second), errors: number(main.errors),
    latency: number(l.count) > 0 ? { mean: number(l.mean_us), p50: number(l.p50_us), p99: number(l.p99_us), p999: number(l.p99_9_us), max: number(l.max_us) } : undefined,
    gap: r.longest_gap === undefined ? undefined : number(object(r.longest_gap).ms) * 1000,
    lost: checks && number(checks.lost), duplicates: checks && number(checks.duplicates), interrupted: r.interrupted === true,
    steps: series.filter((p) => number(p.seconds) > whole).map((p) => ({
      at: number(p.t) - number(p.seconds) / 2, rate: number(p.messages) / number(p.seconds), p50: number(p.p50_us), p99: number(p.p99_us), max: number(p.max_us),
    })),
    faults: list(r.faults).map((f) => ({ name: word(object(f).name), at: number(object(f).from) })),
    notes: list(r.notes).map(word),
  };
}

type Loose = Record<string, unknown>;
const object = (v: unknown): Loose => (typeof v === "object" && v !== null && !Array.isArray(v) ? (v as Loose) : {});
const list = (v: unknown): unknown[] => (Array.isArray(v) ? v : []);
const word = (v: unknown): string => (typeof v === "string" || typeof v === "number" ? String(v) : "");
const number = (v: unknown): number => (typeof v === "number" && Number.isFinite(v) ? v : 0);

/** pairs sets runs of the same name side by side, the n-th of a name with the n-th, and names those that only one report has. */
export function pairs(a: Report, b: Report): { both: [Run, Run][]; alone: string[] } {
  const left = [...a.runs];
  const both: [Run, Run][] = [];
  const alone: string[] = [];
  for (const run of b.runs) {
    const at = left.findIndex((other) => other.name === run.name);
    if (at < 0) alone.push(run.name);
    else both.push([left.splice(at, 1)[0], run]);
  }
  return { both, alone: [...left.map((run) => run.name), ...alone] };
}
