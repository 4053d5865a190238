// Health findings: what is wrong, what it means and what to do. The server applies the rules.
import type { ComponentChildren } from "preact";
import { useContext, useEffect, useState } from "preact/hooks";
import type { State } from "./api";
import { merged, type Parts, useLink, useShown, useWatchShown } from "./group";
import { fold } from "./merge";
import { useAddress, withParameter } from "./route";
import { CurrentLanguage, fill, useFormat, useText } from "./text";
import type { Finding, Health, HealthCause } from "./types";
import { shellWords } from "./ui/command";
import { Icon } from "./ui/icons";
import { Badge } from "./ui/layout";
import { causesInChinese, findingsInChinese, phrasesInChinese } from "./words/findings";

const thresholds = ["idle", "behind", "growth", "growth_window", "backup_age", "disk_window", "disk_horizon", "dead_letter_window"];

/**
 * useHealth watches a page's paths, as useWatchShown does, and before them the health of the cluster or of one consumer group. A user who may not see the cluster
 * gets the reports of the shown broker groups instead. Thresholds in the page's address are passed on.
 */
export function useHealth<T extends unknown[]>(consumer: string, ...paths: string[]): [State<Health> & { groupsOnly: boolean }, ...{ [K in keyof T]: State<T[K]> }] {
  const [refused, setRefused] = useState(false);
  const shown = useShown();
  const query = new URLSearchParams([...useAddress().searchParams].filter(([name]) => thresholds.includes(name)));
  if (consumer) query.set("consumer", consumer);
  const groupsOnly = refused || (consumer !== "" && shown.length === 1);
  const ofCluster = consumer !== "" && shown.length === 1 ? [] : ["/v1/health?merge=true&" + query];
  const states = useWatchShown<unknown[]>(...paths, ...ofCluster, ...(groupsOnly ? ["/health?" + query] : []));
  const forbidden = ofCluster.length > 0 && states[paths.length].failure?.status === 403;
  useEffect(() => setRefused(forbidden), [forbidden]);
  const last = states[states.length - 1];
  const health = groupsOnly ? merged(last as State<Parts<Health>>, joinReports) : forbidden ? { at: 0 } : (last as State<Health>);
  return [{ ...health, groupsOnly }, ...(states.slice(0, paths.length) as { [K in keyof T]: State<T[K]> })];
}

/** joinReports joins the reports of broker groups, which have no critical findings. */
function joinReports(parts: Parts<Health>): Health {
  return fold(parts, (a, b) => ({
    status: a.status === "ok" ? b.status : a.status, findings: [...a.findings, ...b.findings],
    omitted: Object.fromEntries(Object.keys({ ...a.omitted, ...b.omitted }).map((id) => [id, (a.omitted?.[id] ?? 0) + (b.omitted?.[id] ?? 0)])),
  }));
}

/** HealthBadge shows the status of a current report, and never that of a stale one. groupsOnly is for a report that covers only the user's consumer groups. */
export function HealthBadge(props: { of: State<Health>; groupsOnly: boolean }) {
  const t = useText();
  if (props.of.failure) return <Badge>{t("statusUnknown")}</Badge>;
  if (!props.of.value) return null;
  const { status } = props.of.value;
  return (
    <Badge tone={status}>
      <Icon name={status} />
      {t(status !== "ok" ? status : props.groupsOnly ? "groupsHealthy" : "healthy")}
    </Badge>
  );
}

const collapsedMax = 4;

/** Findings lists causes with their findings, and then the other findings, the critical ones first. omitted counts those that the server left out. */
export function Findings(props: { of: Finding[]; causes?: HealthCause[]; omitted?: Record<string, number>; linked?: boolean }) {
  const t = useText();
  const [expanded, setExpanded] = useState(false);
  const { of: findings, causes = [] } = props;
  if (findings.length === 0) return null;
  const explained = causes.flatMap((cause) => cause.explains);
  const problems = [
    ...causes.map((cause) => <CauseItem of={cause} findings={cause.explains.map((i) => findings[i])} />),
    ...findings.filter((_, i) => !explained.includes(i)).map((finding) => <FindingItem of={finding} linked={props.linked} />),
  ];
  const omitted = Object.values(props.omitted ?? {}).reduce((sum, n) => sum + n, 0);
  const collapsible = problems.length > collapsedMax;
  return (
    <section class="card findings">
      <header class={findings[0].severity} aria-live="polite">
        <h2>{t("problems", { n: problems.length + omitted })}</h2>
      </header>
      <ul>{expanded ? problems : problems.slice(0, collapsedMax)}</ul>
      {(collapsible || omitted > 0) && (
        <footer>
          {collapsible && <button type="button" class="link" aria-expanded={expanded} onClick={() => setExpanded(!expanded)}>{t(expanded ? "showFewer" : "showAll")}</button>}
          {omitted > 0 && t("findingsOmitted", { n: omitted })}
        </footer>
      )}
    </section>
  );
}

/** withCommands sets the raftmq commands in a text as code, each with the argument, quoted for a shell, if that follows it. */
function withCommands(text: string, argument = "") {
  const parts = text.split(/(raftmq [a-z]+ [a-z-]+)/);
  const takesArgument = (i: number) => argument !== "" && parts[i + 1]?.startsWith(" " + argument);
  return parts.map((part, i) => {
    if (i % 2 === 1) return <code>{takesArgument(i) ? [part, ...shellWords([], [argument])].join(" ") : part}</code>;
    return i > 0 && takesArgument(i - 1) ? part.slice(argument.length + 1) : part;
  });
}

/** useProblemText returns a function that says, in the page's language, what is wrong and what to do. */
export function useProblemText(): (of: Finding | HealthCause) => string[] {
  const f = useFormat();
  const language = useContext(CurrentLanguage);
  return (of) => {
    const { id, params = {} } = of;
    const chinese = language === "zh" && ("explains" in of ? causesInChinese : findingsInChinese)[id];
    const values = {
      ...params, lag: Number(params.lag), growth: Number(params.growth), count: Number(params.count), hours: Number(params.hours),
      seconds: f.duration(Number(params.seconds)), free_bytes: f.bytes(Number(params.free_bytes)),
      seconds_left: f.duration(Number(params.seconds_left ?? Number(params.hours) * 3600)), // releases before 0.8 give only hours
      cost: phrasesInChinese[params.cost ?? "oldest"], holder: phrasesInChinese[params.holder],
    };
    return chinese ? chinese.map((text) => fill(text, values)) : [of.summary, of.action];
  };
}

function Problem(props: { severity: Finding["severity"]; summary: string; children: ComponentChildren }) {
  const t = useText();
  return (
    <>
      <Icon name={props.severity} />
      <div>
        <h3>
          <span class="unseen">{t(props.severity)}: </span>
          {props.summary}
        </h3>
        {props.children}
      </div>
    </>
  );
}

function CauseItem(props: { of: HealthCause; findings: Finding[] }) {
  const t = useText();
  const text = useProblemText();
  const [summary, action] = text(props.of);
  const { severity } = props.findings[0];
  return (
    <li class={severity} data-cause={props.of.id}>
      <Problem severity={severity} summary={summary}>
        <p>{withCommands(action)}</p>
        <details class="note" open>
          <summary>{t("consequences", { n: props.findings.length })}</summary>
          {props.findings.map((finding) => (
            <p data-finding={finding.id}>
              {text(finding)[0]} {finding.detail && <code>{finding.detail}</code>}
            </p>
          ))}
        </details>
      </Problem>
    </li>
  );
}

function FindingItem(props: { of: Finding; linked?: boolean }) {
  const t = useText();
  const link = useLink();
  const { id, severity, detail, params = {} } = props.of;
  const [summary, action] = useProblemText()(props.of);
  const { consumer, node } = params;
  const group = params.group?.split(", ")[0]; // a merged finding has several
  return (
    <li class={severity} data-finding={id}>
      <Problem severity={severity} summary={summary}>
        <p>{withCommands(action, consumer ?? node)}</p>
        {detail && (
          <details class="note">
            <summary>{t("showDetails")}</summary>
            <code>{detail}</code>
          </details>
        )}
      </Problem>
      {props.linked && consumer && <a href={withParameter(link("groups", consumer, group), "tab", id === "dead_letters" ? "dead-letters" : "")}>{t("viewGroup")}</a>}
      {props.linked && !consumer && node && <a href={link("nodes", node, group)}>{t("viewNode")}</a>}
    </li>
  );
}
