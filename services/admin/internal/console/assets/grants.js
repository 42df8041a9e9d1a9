// @ts-check
// The access of the identity provider's groups to buckets.
import { el, get, post, form, confirm, table, named, note } from "./lib.js";
import { button, remark, rowButton, section } from "./section.js";
import { may } from "./user.js";

/** @typedef {{ group: string, bucketId: string, bucket: string, access: string, disabled?: boolean }} Grant */

/** @type {Record<string, string>} */
export const accessTitles = { read: "Read", write: "Read and write", folder: "A private folder per person" };

/**
 * askForGrant stores a grant, unless the operator cancels.
 * @param {string[]} knownGroups
 * @param {Grant[]} grants
 */
async function askForGrant(knownGroups, grants) {
  /** @type {{ id: string, globalAliases: string[] }[]} */
  const buckets = await get("ListBuckets");
  const choices = buckets.filter((b) => b.globalAliases.length > 0).map((b) => [b.id, b.globalAliases[0]]);
  if (choices.length === 0) throw new Error("Create a bucket on the Buckets page first.");
  choices.sort((a, b) => a[1].localeCompare(b[1]));

  const groupInput = { required: true, list: "known-groups", spellcheck: "false", autocapitalize: "off" };
  const fields = [
    ["group", "Group", groupInput, "Exactly as the identity provider sends it. Its members need not have signed in."],
    ["bucketId", "Bucket", choices],
    [
      "access",
      "Access",
      Object.entries(accessTitles),
      "A private folder has the user name of its person, so use a bucket without other folders. Anyone with access to the whole bucket can open it too.",
    ],
  ];
  /** @param {Record<string, string>} values */
  async function save(values) {
    const group = values.group.trim();
    const former = grants.find((g) => g.group === group && g.bucketId === values.bucketId);
    if (former && former.access !== values.access) {
      const lines = [`Before: ${accessTitles[former.access]}`, `After: ${accessTitles[values.access]}`];
      if (!(await confirm("Replace the group's access to this bucket?", lines, "Replace"))) return false;
    }
    await post("SetGroupAccess", { ...values, group });
    return true;
  }

  const suggestions = knownGroups.map((value) => el("option", { value }));
  return form("Give a group access", fields, "Save", save, el("datalist", { id: "known-groups" }, suggestions));
}

/**
 * removeGrant removes a grant, unless the operator cancels.
 * @param {Grant} grant
 */
export async function removeGrant({ group, bucket, bucketId }) {
  const effects = [
    ["Members of ", named(group), " lose this access to ", named(bucket), " at once, and so do their keys and links."],
    "Files are kept, and so is access from other groups or policies.",
  ];
  if (!(await confirm("Remove the access?", effects, "Remove", true))) return;
  await post("SetGroupAccess", { group, bucketId, access: "none" });
  note("The access is removed.");
}

/**
 * @param {Grant[]} grants
 * @param {import("./person.js").Person[]} people
 */
export function grantSection(grants, people) {
  async function add() {
    const groups = new Set([...grants.map((g) => g.group), ...people.flatMap((p) => p.groups ?? [])]);
    await askForGrant([...groups].sort(), grants);
  }

  const rows = grants.map((grant) => [
    [grant.group, grant.disabled && [" ", el("span", { class: "tag bad" }, "disabled")]],
    grant.bucket,
    accessTitles[grant.access],
    people.filter((p) => p.groups?.includes(grant.group)).length || "none yet",
    may("SetGroupAccess") && rowButton("Remove", `${grant.group} from ${grant.bucket}`, () => removeGrant(grant)),
  ]);
  const heads = [["Group", "name"], ["Bucket", "name"], ["Access"], ["Members"], [""]];
  return section(
    "Access of groups",
    may("SetGroupAccess") && may("ListBuckets") && button("Give access", add, { class: "first" }),
    remark("The identity provider decides who is in a group. Hangar learns of a change at the person's next sign-in."),
    table(heads, rows, "No group has been given a bucket.", "stacked"),
  );
}
