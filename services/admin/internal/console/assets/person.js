// @ts-check
// The page of one person: access with its reasons, names, keys and share links.
import { grantLines } from "./access.js";
import { keyTable, linkTable } from "./credentials.js";
import { el, post, confirm, table, named, note } from "./lib.js";
import { dateText } from "./lifetime.js";
import { link } from "./route.js";
import { button, remark, rowButton, section } from "./section.js";
import { may } from "./user.js";

/**
 * @typedef {object} Person
 * @property {string} id
 * @property {string} name
 * @property {string} subject
 * @property {string} created
 * @property {boolean} disabled
 * @property {boolean} [expired]
 * @property {string[]} [groups]
 * @property {string[]} [administrator]
 * @property {string[]} [contested]
 * @property {string[]} [shared]
 */

/** @param {Person} person */
export const personTags = (person) => [
  person.administrator && [" ", el("span", { class: "tag" }, "administrator")],
  person.disabled && [" ", el("span", { class: "tag bad" }, "disabled")],
  person.expired && [" ", el("span", { class: "tag bad" }, "expired")],
  (person.contested || person.shared) && [" ", el("span", { class: "tag warn" }, "name conflict")],
];

/**
 * toggle disables or enables a person, after a confirmation.
 * @param {Person} person
 */
export async function toggle({ id, name, disabled, administrator }) {
  const verb = disabled ? "Enable" : "Disable";
  const effects = disabled
    ? [[named(name), " can sign in again."], "Earlier sessions, access keys and share links stay revoked."]
    : [
        [named(name), " can no longer sign in."],
        "Their sessions, own access keys and share links end at once, and permanently. Their files and names are kept.",
        administrator && "Keys and admin tokens that they created as an administrator remain.",
      ];
  if (!(await confirm(`${verb} this person?`, effects, verb, !disabled))) return;
  await post("UpdateKey", { disabled: !disabled }, { id });
}

/**
 * @param {Person} person
 * @param {string[]} owned
 */
function nameSection(person, owned) {
  /** @param {string} name */
  async function assign(name) {
    const effects = [
      [named(person.name), " gets the name ", named(name), " and all files in its folders, from the next sign-in."],
      "Any other owner loses them at once.",
    ];
    if (!(await confirm("Reassign the name?", effects, "Reassign", true))) return;
    await post("ReassignName", { name, personId: person.id });
    note("The name is reassigned.");
  }

  /** @type {(name: string, state: string) => unknown[]} */
  const conflictRow = (name, state) => [
    name,
    state,
    may("ReassignName") && rowButton("Reassign", name, () => assign(name)),
  ];
  const { contested = [], shared = [] } = person;
  const undisputed = owned.filter((name) => !shared.some((other) => other.toLowerCase() === name.toLowerCase()));
  const rows = [
    ...contested.map((name) => conflictRow(name, "another account")),
    ...shared.map((name) => conflictRow(name, "this person and another account")),
    ...undisputed.map((name) => [name, "this person", false]),
  ];
  return section(
    "Names",
    false,
    remark("A user name or email address, and its folders, belong to the first account that signed in with it."),
    table([["Name", "name"], ["Belongs to"], [""]], rows, undefined, "stacked"),
  );
}

/**
 * @param {Person} person
 * @param {{ name: string, principals: { id: string, name: string }[] }[]} buckets
 */
function accessSection(person, buckets) {
  const rows = buckets.flatMap((bucket) =>
    bucket.principals.map((role) => [bucket.name, role.id === person.id ? "own files" : role.name, grantLines(role)]),
  );
  const none = person.disabled ? "None while the person is disabled." : "No access to any bucket.";
  return section(
    "Access",
    false,
    table(
      [
        ["Bucket", "name"],
        ["Role", "name"],
        ["Access", "name"],
      ],
      rows,
      none,
      "stacked",
    ),
  );
}

/** @param {any} info the answer of GetPersonInfo */
export function onePerson({ person, names = [], folders, policies, access = [], keys = [], links = [] }) {
  const facts = Object.entries({
    Groups: person.groups?.join(", ") ?? "none at the latest sign-in",
    Administrator: person.administrator ? "yes: " + person.administrator.join("; ") : "no",
    "Named policies": policies?.join(", ") ?? "none",
    "Folder names": folders?.join(", ") ?? "none",
    "First sign-in": dateText(person.created),
    "Subject at the provider": person.subject,
  }).map(([term, value]) => [el("dt", {}, term), el("dd", {}, value)]);

  const toggleButton = button(person.disabled ? "Enable" : "Disable", () => toggle(person), { class: "end" });
  return [
    el("p", { class: "path" }, el("a", { href: link("people") }, "People")),
    el("div", { class: "head" }, el("h1", {}, person.name), personTags(person), may("UpdateKey") && toggleButton),
    el("section", { class: "card" }, el("dl", { class: "facts" }, facts)),
    accessSection(person, access),
    nameSection(person, names),
    section(
      "Access keys",
      false,
      keyTable(keys, (key) => may("GetKeyInfo") && el("a", { href: link("keys", key.id) }, "Manage")),
    ),
    section("Share links", false, linkTable(links)),
  ];
}
