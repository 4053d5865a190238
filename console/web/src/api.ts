// Asks the API under /v1, and keeps what it answers up to date.
import { useEffect, useState } from "preact/hooks";
import type { Sentence } from "./words/said";

/** Failure is why something was not answered or done. The sentence has its parts, for other languages. */
export class Failure extends Error {
  constructor(readonly status: number, message: string, readonly sentence?: Sentence) {
    super(message);
  }
}

/** failure is what a node says of an answer that is none. */
function failure(status: number, answer: { error?: string; sentence?: Sentence } | null, otherwise: string): Failure {
  return new Failure(status, answer?.error ?? otherwise, answer?.sentence);
}

/** Who asks: the token of the admin port, and the user for brokers that have users. They last as long as the tab. */
export interface Login {
  token: string;
  user: string;
  password: string;
}

const nobody: Login = { token: "", user: "", password: "" };
const key = "raftmq-login";

export function login(): Login {
  return { ...nobody, ...JSON.parse(sessionStorage.getItem(key) ?? "{}") };
}

export function setLogin(who: Login) {
  sessionStorage.setItem(key, JSON.stringify(who));
  dispatchEvent(new Event(signedIn));
}

/** signedIn is the event after which a page asks again, since more may be answered. */
const signedIn = "signed-in";

/** changed is the event after which what a page keeps up to date is asked for at once. */
const changed = "changed";

/** headers say who asks. Only changes need the user, so that the password goes with nothing else. */
function headers(method: string): Record<string, string> {
  const who = login();
  const all: Record<string, string> = { "X-Any-Node": "1" }; // pages may be about broker groups that are elsewhere
  if (who.token) all.Authorization = "Bearer " + who.token;
  if (who.user && method !== "GET") {
    all["X-Access-Key"] = who.user;
    all["X-Secret-Key"] = who.password;
  }
  return all;
}

/** path makes an address of the API out of names that anybody may have chosen. */
export function path(...parts: (string | number)[]): string {
  return "/v1/" + parts.map((p) => encodeURIComponent(p)).join("/");
}

/** ahead is by how many ms the clock of the node that serves the page is ahead of the browser's, which may be wrong. */
let ahead = 0;

/** now is the time at that node, in ms. */
export function now(): number {
  return Date.now() + ahead;
}

/** heard takes the time from an answer, which has whole seconds. */
function heard(response: Response): Response {
  const date = Date.parse(response.headers.get("Date") ?? "");
  if (date) ahead = date + 500 - Date.now();
  return response;
}

/** ask sends a request and returns its answer. */
export async function ask<T>(method: string, where: string, body?: unknown): Promise<T> {
  const response = heard(
    await fetch(where, {
      method,
      headers: { ...headers(method), ...(body === undefined ? {} : { "Content-Type": "application/json" }) },
      body: body === undefined ? undefined : JSON.stringify(body),
    }),
  );
  const answer = await response.json().catch(() => ({}));
  if (!response.ok) throw failure(response.status, answer, response.statusText);
  if (method !== "GET") dispatchEvent(new Event(changed));
  return answer as T;
}

/** useAnswer asks once, and again after somebody has signed in. */
export function useAnswer<T>(where: string): State<T> {
  const [state, set] = useState<State<T>>({ at: 0 });
  useEffect(() => {
    let current = true;
    const find = () =>
      ask<T>("GET", where).then(
        (value) => current && set({ value, at: Date.now() }),
        (failure) => current && set({ failure, at: Date.now() }),
      );
    find();
    addEventListener(signedIn, find);
    return () => {
      current = false;
      removeEventListener(signedIn, find);
    };
  }, [where]);
  return state;
}

/** State is what a page knows of an answer: nothing yet, the last one, or why there is none. */
export interface State<T> {
  value?: T;
  failure?: Failure;
  at: number; // ms, when it came
}

/**
 * useWatch keeps the answers of some requests up to date, over one stream, while the page is on the screen: browsers open only six connections to a server, for all
 * tabs together.
 */
export function useWatch<T extends unknown[]>(...paths: string[]): { [K in keyof T]: State<T[K]> } {
  const none = () => paths.map(() => ({ at: 0 })) as { [K in keyof T]: State<T[K]> };
  const [states, set] = useState(none);
  const all = paths.join("\n");
  useEffect(() => {
    let stream = new AbortController();
    const end = () => stream.abort();
    const begin = () => {
      end();
      if (document.hidden) return;
      stream = new AbortController();
      follow(paths, stream.signal, (i, state) => set((old) => old.map((s, n) => (n === i ? { ...s, ...state } : s)) as typeof old));
    };
    set(none);
    begin();
    const aging = setInterval(() => set((old) => [...old] as typeof old), agesEvery);
    document.addEventListener("visibilitychange", begin);
    addEventListener("pageshow", begin);
    addEventListener(signedIn, begin);
    addEventListener(changed, begin);
    addEventListener("pagehide", end);
    return () => {
      end();
      clearInterval(aging);
      document.removeEventListener("visibilitychange", begin);
      removeEventListener("pageshow", begin);
      removeEventListener(signedIn, begin);
      removeEventListener(changed, begin);
      removeEventListener("pagehide", end);
    };
  }, [all]);
  return states;
}

const retryAfter = 2000; // ms

/** agesEvery is how often a page says anew how long ago something was, also while nothing else changes. */
const agesEvery = 10_000; // ms

async function follow(paths: string[], signal: AbortSignal, take: (i: number, s: State<unknown>) => void) {
  const where = "/v1/watch?" + paths.map((p) => "path=" + encodeURIComponent(p)).join("&");
  while (!signal.aborted) {
    try {
      const response = heard(await fetch(where, { headers: headers("GET"), signal }));
      if (!response.ok || !response.body) throw failure(response.status, await response.json(), response.statusText);
      for await (const [event, data] of events(response.body)) {
        const { status, body } = JSON.parse(data);
        take(Number(event), status === 200 ? { value: body, failure: undefined, at: Date.now() } : { failure: failure(status, body, String(status)), at: Date.now() });
      }
    } catch (e) {
      if (signal.aborted) return;
      const failure = e instanceof Failure ? e : new Failure(0, e instanceof Error ? e.message : String(e));
      for (const i of paths.keys()) take(i, { failure, at: Date.now() });
    }
    await new Promise((done) => setTimeout(done, retryAfter));
  }
}

/** events reads a stream of server-sent events: name and data of each. */
async function* events(stream: ReadableStream<Uint8Array>): AsyncGenerator<[string, string]> {
  const reader = stream.pipeThrough(new TextDecoderStream() as ReadableWritablePair<string, Uint8Array>).getReader();
  let rest = "";
  for (;;) {
    const { done, value } = await reader.read();
    if (done) return;
    const parts = (rest + value).split("\n\n");
    rest = parts.pop() ?? "";
    for (const part of parts) {
      const found = /^event: (.*)\ndata: (.*)$/s.exec(part);
      if (found) yield [found[1], found[2]];
    }
  }
}
