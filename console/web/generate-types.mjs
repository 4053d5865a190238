// Writes src/types.ts from the schemas of ../openapi.json.
import { readFileSync, writeFileSync } from "node:fs";
import { compile } from "json-schema-to-typescript";

// A type has its Go name, with the package in front unless that is console. These have the names that the pages use.
const names = {
  "admin.Subscription": "RecordedSubscription", "broker.Client": "Client", "broker.Consumer": "Consumer",
  "broker.GroupQueue": "GroupQueue", "broker.Rule": "Rule", "broker.Subscription": "Subscription", "broker.Topic": "TopicDetail",
  "broker.TopicUser": "TopicUser", "broker.User": "User", "broker.Waiting": "Held", "broker.WaitingMessages": "Waiting",
  "console.Changed": "Outcomes", "console.NodeMember": "Member", "console.RaftPeer": "Peer", "console.Series": "History",
  "console.TierView": "Tier", "health.Finding": "Finding", "health.Report": "Health", "lightadmin.Described": "LightDetails",
  "lightadmin.Description": "LightDescription", "lightadmin.Listed": "LightQueue", "lightadmin.Listing": "LightListing",
  "lightadmin.Missing": "MissingGroup", "msgtrace.Result": "Traces", "msgtrace.Step": "Step", "msgtrace.Trace": "Trace",
  "offset.Backlog": "Backlog", "protocol.Contradiction": "Contradiction", "protocol.GroupInstances": "Instances",
  "console.DeadLetter": "StoredDeadLetter", "deadletter.Letter": "DeadLetter", "msgtrace.Delivery": "Fate",
};
const capitalized = (word) => word[0].toUpperCase() + word.slice(1);
const nameOf = (schema) => names[schema] ?? schema.replace(/^console\./, "").split(".").map(capitalized).join("");

const description = readFileSync("../openapi.json", "utf8").replaceAll("#/components/schemas/", "#/$defs/");
const { schemas } = JSON.parse(description, (_, v) => (v.nullable === true ? { ...v, type: [v.type, "null"] } : v)).components;
for (const [name, schema] of Object.entries(schemas)) schema.title = nameOf(name);

const types = await compile({ type: "object", $defs: schemas }, "Schemas", {
  bannerComment: "// Generated from openapi.json by make console. Do not edit.",
  additionalProperties: false,
  unreachableDefinitions: true,
});
// The generator also declares the empty root, and notes on each type that the root refers to it.
writeFileSync("src/types.ts", types.replace(/^export interface Schemas \{[^}]*\}\n/m, "").replaceAll(/^\/\*\*\n \* This interface was referenced[^/]*\*\/\n/gm, ""));
