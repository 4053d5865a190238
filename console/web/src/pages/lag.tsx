import { useState } from "preact/hooks";
import { now as nodeTime } from "../api";
import { Chart } from "../chart";
import { useFormat, useText, type Words } from "../text";
import type { LagPoint } from "../types";

const minute = 60_000;
const ranges: [keyof Words, number][] = [["lastHour", 60 * minute], ["lastDay", 24 * 60 * minute], ["lastWeek", 7 * 24 * 60 * minute]];

/** gap is how far two points may be apart at a time: nodes look each minute, and keep one for each quarter of an hour before the last hour. */
const gap = (now: number) => (at: number) => (at > now - 59 * minute ? 2.5 * minute : 40 * minute);

/** LagHistory draws how far a group was behind, in messages and in time. */
export function LagHistory(props: { of: LagPoint[] }) {
  const t = useText();
  const f = useFormat();
  const [chosen, choose] = useState<number>();
  const now = nodeTime();
  const first = Date.parse(props.of[0]?.at ?? "") || now;
  const range = chosen ?? ranges[now - first < ranges[0][1] ? 0 : 1][1];
  const chart = (label: string, value: (p: LagPoint) => number, show: (n: number) => string) => (
    <Chart label={label} points={props.of.map((p) => ({ at: Date.parse(p.at), value: value(p) }))} from={Math.max(now - range, Math.min(first, now - 10 * minute))} to={now} gap={gap(now)} show={show} />
  );
  return (
    <>
      <h2>{t("lagHistory")}</h2>
      {props.of.length === 0 ? (
        <p class="quiet">{t("noHistory")}</p>
      ) : (
        <>
          <fieldset class="tools" aria-label={t("lagHistory")}>
            {ranges.map(([label, length]) => (
              <button type="button" aria-pressed={length === range} onClick={() => choose(length)}>
                {t(label)}
              </button>
            ))}
            <span class="quiet">{t("historyOf")}</span>
          </fieldset>
          <div class="beside">
            {chart(t("lagMessages"), (p) => p.lag, f.number)}
            {chart(t("lagSeconds"), (p) => p.seconds, f.span)}
          </div>
        </>
      )}
    </>
  );
}
