// @ts-check
// The list and the editor of named policies.
import { el, get, post, form, confirm, dialog, snippets, table, named, note } from "./lib.js";
import { button, remark, rowButton, section } from "./section.js";
import { may } from "./user.js";

/** @typedef {{ name: string, document: unknown, builtin?: boolean }} Policy */

const emptyPolicy = { Version: "2012-10-17", Statement: [] };

/** @param {unknown} document */
const indented = (document) => JSON.stringify(document, null, 2);

/** @param {string[]} names */
function showDropped(names) {
  const items = names.map((name) => el("li", {}, named(name)));
  return dialog("The policy is saved", (/** @type {() => void} */ close) => [
    el("p", {}, "These actions and resources were dropped, because only AWS has them:"),
    el("ul", {}, items),
    el("div", { class: "row" }, el("button", { class: "first", onclick: () => close() }, "Done")),
  ]);
}

/**
 * edit opens the editor, for a new policy if none is given.
 * @param {Policy} [policy]
 */
async function edit(policy) {
  const editor = { rows: 16, spellcheck: "false", text: indented(policy?.document ?? emptyPolicy), reads: JSON.parse };
  const fields = [
    !policy && ["name", "Name", { required: true, spellcheck: "false", autocapitalize: "off" }],
    ["document", "Policy", editor, "JSON in AWS's policy language. A change applies to the policy's users at once."],
  ];
  /** @param {Policy} values */
  async function save({ name, document }) {
    /** @type {Policy[]} */
    const existing = policy ? [] : await get("ListPolicies");
    if (existing.some((other) => other.name === name)) throw new Error("A policy with this name exists.");
    return post("SetPolicy", { name: policy?.name ?? name, document });
  }

  const saved = await form(policy ? `Policy ${policy.name}` : "New policy", fields, "Save", save);
  if (saved?.dropped) await showDropped(saved.dropped);
  else if (saved) note("The policy is saved.");
}

/** @param {Policy} policy */
async function remove({ name }) {
  if (!(await confirm("Delete the policy?", [["The text of ", named(name), " is lost."]], "Delete", true))) return;
  await post("DeletePolicy", undefined, { name });
}

/** @param {Policy[]} all */
export function policySection(all) {
  const policies = [...all].sort((a, b) => Number(a.builtin ?? false) - Number(b.builtin ?? false));

  /** @param {Policy} policy */
  const actions = (policy) => [
    may("SetPolicy") && !policy.builtin
      ? rowButton("Edit", policy.name, () => edit(policy))
      : rowButton("Show", policy.name, () => snippets(policy.name, [["Policy", indented(policy.document)]])),
    may("DeletePolicy") && !policy.builtin && rowButton("Delete", policy.name, () => remove(policy)),
  ];
  const rows = policies.map((p) => [
    [p.name, p.builtin && [" ", el("span", { class: "tag" }, "built in")]],
    actions(p),
  ]);
  return section(
    "Named policies",
    may("SetPolicy") && button("New policy", () => edit()),
    remark("For finer rules. A person gets the policies that the claim in HANGAR_OIDC_POLICY_CLAIM names."),
    table([["Name", "name"], [""]], rows),
  );
}
