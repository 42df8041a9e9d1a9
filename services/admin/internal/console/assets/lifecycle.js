// @ts-check
// The lifecycle rules of a bucket, and the form for one rule.
import { el, post, bytes, plural, sized, form, confirm, change, table, named, note } from "./lib.js";
import { button, rowButton, section } from "./section.js";
import { folderField, folderName } from "./settings.js";
import { parseTags, tagLines } from "./text.js";
import { may } from "./user.js";

/**
 * @typedef {Record<string, any>} Rule a lifecycle rule, as in the Admin API
 * @typedef {{ id: string, settings: { lifecycle?: Rule[] } }} Bucket
 */

const after = (/** @type {number} */ days) => "after " + plural(days, "day");

/** @param {Rule} r */
const selection = (r) =>
  [
    r.prefix && "prefix " + r.prefix,
    ...tagLines(r.tags).map((/** @type {string} */ tag) => "tag " + tag),
    r.largerThan !== undefined && "larger than " + bytes(r.largerThan),
    r.smallerThan !== undefined && "smaller than " + bytes(r.smallerThan),
  ]
    .filter(Boolean)
    .join(", ") || "all objects";

/** @param {Rule} r */
function deletions(r) {
  const spared = r.keepNoncurrent ? `, except the newest ${r.keepNoncurrent}` : "";
  const all = [
    r.expireAfterDays && "objects " + after(r.expireAfterDays),
    r.expireAt && "objects from " + r.expireAt.slice(0, 10),
    r.noncurrentDays && "old versions " + after(r.noncurrentDays) + spared,
    r.expireMarkers && "delete markers without versions",
    r.abortUploadsAfterDays && "incomplete uploads " + after(r.abortUploadsAfterDays),
  ];
  const text = all.filter(Boolean).join("; ") || "nothing";
  return r.enabled ? text : `nothing while disabled (${text})`;
}

const describe = (/** @type {Rule} */ r) => `for ${selection(r)}, deletes ${deletions(r)}`;

/** @type {(bucket: Bucket, rules: Rule[]) => Promise<unknown>} */
const save = ({ id }, rules) => post("UpdateBucket", { settings: { lifecycle: rules.length ? rules : null } }, { id });

/** @param {Rule} r */
function fields(r) {
  const days = (/** @type {number} */ n) => ({ type: "number", min: 1, value: n || "" });
  const never = "Empty: never.";
  const tags = { rows: 2, text: tagLines(r.tags).join("\n"), placeholder: "class=temporary", spellcheck: "false" };
  return [
    ["id", "Name", { value: r.id, required: true, spellcheck: "false" }],
    folderField("prefix", r.prefix || "", "logs/", folderName),
    ["tags", "Only objects with all these tags, one per line", tags],
    ["largerThan", "Only objects larger than", { ...sized(r.largerThan), placeholder: "100MB" }],
    ["smallerThan", "Only objects smaller than", sized(r.smallerThan)],
    !r.expireAt && ["expireAfterDays", "Delete objects after days", days(r.expireAfterDays), never],
    ["noncurrentDays", "Delete old versions after days", days(r.noncurrentDays), "From their replacement. " + never],
    ["abortUploadsAfterDays", "Delete incomplete uploads after days", days(r.abortUploadsAfterDays), never],
    ["enabled", "Enabled", { type: "checkbox", checked: r.enabled }],
  ];
}

/**
 * edited applies the form's values to a rule, and keeps its other fields.
 * @type {(rule: Rule, values: Record<string, any>) => Rule}
 */
function edited(rule, values) {
  const tags = parseTags(values.tags, rule.tags);
  const next = {
    ...rule,
    id: values.id.trim(),
    enabled: values.enabled,
    prefix: values.prefix || undefined,
    tags: tags.length > 0 ? tags : undefined,
    // The field is also empty for a limit of 0.
    largerThan: values.largerThan ?? (rule.largerThan === 0 ? 0 : undefined),
    smallerThan: values.smallerThan ?? (rule.smallerThan === 0 ? 0 : undefined),
    expireAfterDays: Number(values.expireAfterDays) || undefined,
    noncurrentDays: Number(values.noncurrentDays) || undefined,
    keepNoncurrent: values.noncurrentDays ? rule.keepNoncurrent : undefined,
    abortUploadsAfterDays: Number(values.abortUploadsAfterDays),
  };
  // form is the XML structure in which a client wrote the filter.
  return selection(next) === selection(rule) ? next : { ...next, form: undefined };
}

/**
 * edit changes a rule, or adds one.
 * @param {Bucket} bucket
 * @param {Rule} [old]
 */
function edit(bucket, old) {
  const rules = bucket.settings.lifecycle ?? [];
  let number = rules.length + 1;
  while (rules.some((r) => r.id === "rule-" + number)) number++;
  const start = old ?? { id: "rule-" + number, enabled: true };

  /** @param {Record<string, any>} values */
  async function submit(values) {
    const rule = edited(start, values);
    const warning = rule.enabled && "Everything that is old enough already is deleted within a day.";
    if (!(await change("Lifecycle rule " + rule.id, old ? describe(old) : "none", describe(rule), warning))) {
      return false;
    }
    await save(bucket, old ? rules.map((r) => (r === old ? rule : r)) : [...rules, rule]);
    note(["Rule ", named(rule.id), " saved."]);
    return true;
  }
  return form(old ? "Lifecycle rule " + old.id : "New lifecycle rule", fields(start), "Next", submit);
}

/** @type {(bucket: Bucket, rule: Rule) => Promise<void>} */
async function remove(bucket, rule) {
  if (!(await confirm("Remove the rule?", [[named(rule.id), ": " + describe(rule)]], "Remove", true))) return;
  const others = bucket.settings.lifecycle?.filter((r) => r !== rule) ?? [];
  await save(bucket, others);
  note(["Rule ", named(rule.id), " removed."]);
}

/** @param {Bucket} bucket */
export function lifecycleCard(bucket) {
  const mayChange = may("UpdateBucket");
  const rows = (bucket.settings.lifecycle ?? []).map((rule) => [
    rule.id,
    selection(rule),
    el("span", { class: !rule.enabled && "dim" }, deletions(rule)),
    mayChange && [
      rowButton("Change", "rule " + rule.id, () => edit(bucket, rule)),
      rowButton("Remove", "rule " + rule.id, () => remove(bucket, rule)),
    ],
  ]);
  const heads = [["Rule", "name narrow"], ["Applies to", "name"], ["Deletes", "name"], [""]];
  const add = mayChange && button("Add a rule", () => edit(bucket));
  return section("Lifecycle", add, table(heads, rows, "The bucket has no lifecycle rules.", "stacked"));
}
