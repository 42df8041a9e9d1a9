// @ts-check
// The People page: who has signed in through the identity provider, and what their groups may do.
import { grantSection } from "./grants.js";
import { el, get, post, form } from "./lib.js";
import { day, durations, durationText } from "./lifetime.js";
import { browse } from "./list.js";
import { onePerson, personTags, toggle } from "./person.js";
import { policySection } from "./policies.js";
import { link } from "./route.js";
import { button, remark, rowButton, section } from "./section.js";
import { may } from "./user.js";
import { view } from "./view.js";

/** @typedef {import("./person.js").Person} Person */

/** @param {Person[]} people */
function peopleList(people) {
  if (people.length === 0) return remark("Nobody has signed in yet. People can sign in once their group has access.");

  /** @type {{ title: string, class: string, cell: (p: Person) => unknown, by?: (p: Person) => string }[]} */
  const columns = [
    {
      title: "Name",
      class: "name narrow",
      by: (p) => p.name,
      cell: (p) => [may("GetPersonInfo") ? el("a", { href: link("people", p.id) }, p.name) : p.name, personTags(p)],
    },
    { title: "Groups", class: "name narrow", cell: (p) => p.groups?.join(", ") ?? "–" },
    {
      title: "",
      class: "does",
      cell: (p) => may("UpdateKey") && rowButton(p.disabled ? "Enable" : "Disable", p.name, () => toggle(p)),
    },
  ];
  /** @param {Person} p */
  const found = (p) => [p.name, p.subject, ...(p.groups ?? [])];
  return browse("people", people, { columns, found, first: 0, none: "No matching person." });
}

/** @param {number} current */
function lifetimeSection(current) {
  /** @param {number} seconds */
  const title = (seconds) => (seconds ? durationText(seconds) : "12 hours from the sign-in");

  async function change() {
    const offered = [...new Set([0, current, ...durations(365 * day)])].sort((a, b) => a - b);
    const choices = offered.map((seconds) => [seconds, title(seconds), seconds === current]);
    const hint = "A lower limit also shortens existing keys and links. A link never lasts more than a week.";
    /** @param {{ seconds: string }} values */
    const save = ({ seconds }) => post("SetCredentialLifetime", { seconds: Number(seconds) });
    await form("Keys and share links", [["seconds", "Longest life", choices, hint]], "Save", save);
  }

  return section(
    "Keys and share links",
    may("SetCredentialLifetime") && button("Change the limit", change),
    el("p", {}, "People's own access keys and share links last at most ", el("b", {}, title(current)), "."),
    remark(
      "Hangar does not learn of a removal at the identity provider. To end access sooner, disable the person here.",
    ),
  );
}

/** @param {[any, import("./policies.js").Policy[] | false]} answers */
function allPeople([{ provider, people, grants, lifetimeSeconds }, policies]) {
  const setup =
    "Single sign-on is off. To connect an identity provider, set HANGAR_OIDC_ISSUER and HANGAR_OIDC_CLIENT_ID.";
  return [
    el("div", { class: "head" }, el("h1", {}, "People")),
    !provider && el("div", { class: "banner warn" }, el("div", { class: "wrap" }, setup)),
    el("div", { class: "card" }, peopleList(people)),
    grantSection(grants, people),
    lifetimeSection(lifetimeSeconds),
    policies && policySection(policies),
  ];
}

/**
 * @param {HTMLElement} place
 * @param {string[]} parts
 */
export default async function show(place, [id]) {
  if (id) await view(place, () => get("GetPersonInfo", { id }), onePerson);
  else await view(place, () => Promise.all([get("ListPeople"), may("ListPolicies") && get("ListPolicies")]), allPeople);
}
