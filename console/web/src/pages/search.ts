// A search of a whole topic, step by step.
import { useEffect, useState } from "preact/hooks";
import { type Failure, isMissing, path, request, toFailure } from "../api";
import type { InGroup } from "../merge";
import type { Message, SearchPage } from "../types";

/** A search pauses after this many further matches. */
const matchesPerRun = 100;

/** Part is a broker group that has messages left to search. */
interface Part {
  group: string;
  cursor: string;
  left: number;
  failure?: Failure;
}

interface Progress {
  parts: Part[];
  messages: InGroup<Message>[];
  searched: number;
}

function advance(before: Progress, part: Part, page: SearchPage): Progress {
  const others = before.parts.filter((p) => p !== part);
  const found = page.messages.map((m) => ({ ...m, brokerGroup: part.group }));
  return {
    parts: page.cursor ? [...others, { group: part.group, cursor: page.cursor, left: page.left }] : others,
    messages: found.length === 0 ? before.messages : [...before.messages, ...found].sort((a, b) => Date.parse(b.stored) - Date.parse(a.stored)),
    searched: before.searched + page.searched,
  };
}

function fail(before: Progress, part: Part, failure: Failure): Progress {
  const others = before.parts.filter((p) => p !== part);
  const lacksTopic = isMissing(failure) && !part.cursor;
  return { ...before, parts: lacksTopic ? others : [...others, { ...part, failure }] };
}

/** useSearch asks the broker groups in turn, because they may share machines. One that fails is asked again when the search is continued. */
export function useSearch(groups: string[], where: string) {
  const [progress, set] = useState<Progress>({ parts: groups.map((group) => ({ group, cursor: "", left: 0 })), messages: [], searched: 0 });
  const [wanted, setWanted] = useState(matchesPerRun);
  const next = progress.messages.length < wanted ? progress.parts.find((p) => !p.failure) : undefined;
  useEffect(() => {
    if (!next) return;
    let isCurrent = true;
    request<SearchPage>("GET", `${path("groups", next.group)}${where}&cursor=${next.cursor}`).then(
      (page) => isCurrent && set((before) => advance(before, next, page)),
      (e) => isCurrent && set((before) => fail(before, next, toFailure(e))),
    );
    return () => {
      isCurrent = false;
    };
  }, [next]);
  return {
    ...progress,
    total: progress.parts.reduce((sum, p) => sum + p.left, progress.searched),
    failure: progress.parts.find((p) => p.failure)?.failure,
    isRunning: next !== undefined,
    stop: () => setWanted(0),
    resume: () => {
      set({ ...progress, parts: progress.parts.map((p) => ({ ...p, failure: undefined })) });
      setWanted(progress.messages.length + matchesPerRun);
    },
  };
}
