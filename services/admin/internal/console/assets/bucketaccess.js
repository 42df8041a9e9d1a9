// @ts-check
// Who has access to a bucket, and the forms that change it.
import { checkAccess, grantLines, principalName, showRemaining } from "./access.js";
import { accessTitles, removeGrant } from "./grants.js";
import { create as createKey, label } from "./keys.js";
import { el, get, post, form, confirm, named, note } from "./lib.js";
import { browse } from "./list.js";
import { link } from "./route.js";
import { button } from "./section.js";
import { may } from "./user.js";

/**
 * @typedef {{ read: boolean, write: boolean, owner: boolean }} Permissions
 * @typedef {{ kind: string, id?: string, name: string }} Principal
 * @typedef {{ id: string, name: string, expired?: boolean }} Key
 * @typedef {{ name: string, id?: string, who: unknown, access: unknown, revoke?: () => unknown }} Row
 */

/**
 * @typedef {object} Bucket
 * @property {string} id
 * @property {{ accessKeyId: string, permissions: Permissions }[]} keys
 * @property {Principal[]} [access]
 * @property {import("./grants.js").Grant[]} [groupGrants]
 */

/** @type {(keyof Permissions)[]} */
const permissionNames = ["read", "write", "owner"];

/** @param {Permissions} permissions */
const hasAny = (permissions) => permissionNames.some((name) => permissions[name]);

/**
 * permissionsOf returns the bucket permissions of a key, if it has any.
 * @param {Bucket} bucket
 * @param {string} keyId
 */
const permissionsOf = (bucket, keyId) =>
  bucket.keys.find((k) => k.accessKeyId === keyId && hasAny(k.permissions))?.permissions;

/**
 * deny revokes permissions, also those for a folder, and returns the access that other rules still give.
 * @param {string} bucketId
 * @param {string} accessKeyId
 * @param {Permissions} permissions
 * @returns {Promise<Principal[] | undefined>}
 */
async function deny(bucketId, accessKeyId, permissions) {
  const answer = await post("DenyBucketKey", { bucketId, accessKeyId, permissions }, { folderPolicy: true });
  return answer.remainingAccess;
}

/**
 * setPermissions gives a key exactly these permissions, and returns the access that it has beyond them.
 * @param {string} bucketId
 * @param {string} accessKeyId
 * @param {Permissions} wanted
 */
async function setPermissions(bucketId, accessKeyId, wanted) {
  if (hasAny(wanted)) await post("AllowBucketKey", { bucketId, accessKeyId, permissions: wanted });
  const unwanted = { read: !wanted.read, write: !wanted.write, owner: !wanted.owner };
  return hasAny(unwanted) ? deny(bucketId, accessKeyId, unwanted) : undefined;
}

/** @param {Bucket} bucket */
async function grant(bucket) {
  /** @type {Key[]} */
  const keys = (await get("ListKeys")).filter((/** @type {Key} */ k) => !k.expired);
  if (keys.length === 0) {
    await confirm("There is no key yet", ["Choose New key to create a key."], "OK");
    return;
  }

  const checkbox = { type: "checkbox" };
  const ownerHint =
    "Change settings, delete the bucket, erase a protected history, and bypass Object Lock in governance mode.";
  const fields = [
    ["key", "Key", keys.map((k) => [k.id, label(k, keys)]), "The ticked permissions replace those that the key has."],
    ["read", "Read", checkbox, "List and download."],
    ["write", "Write", checkbox, "Upload and delete."],
    ["owner", "Owner", checkbox, ownerHint],
  ];

  /**
   * @param {Record<string, any>} controls
   * @param {string} [changed]
   */
  function showPresent(controls, changed) {
    if (changed && changed !== "key") return;
    const shown = permissionsOf(bucket, controls.key.read()) ?? { read: true, write: true, owner: false };
    for (const name of permissionNames) controls[name].input.checked = shown[name];
  }

  /** @param {Permissions & { key: string }} values */
  async function save({ key, ...wanted }) {
    return { key, remaining: await setPermissions(bucket.id, key, wanted) };
  }

  const saved = await form("Grant access", fields, "Grant", save, undefined, showPresent);
  if (!saved) return;
  if (saved.remaining) showRemaining(saved.remaining);
  else note(["Access for ", named(keys.find((k) => k.id === saved.key)?.name || saved.key), " saved."]);
}

/**
 * @param {Principal} principal
 * @param {{ id: string, name: string }} bucket
 * @returns {Row}
 */
function principalRow(principal, bucket) {
  const { id, name } = principal;
  const access = grantLines(principal);
  if (!id) return { name, who: named(principalName(principal)), access };

  const revoke = async () => {
    const effects = [
      [named(name), ` loses its permissions on ${bucket.name} at once.`],
      "Access that policies or ACLs still give is shown afterwards.",
    ];
    if (!(await confirm("Revoke access?", effects, "Revoke", true))) return;
    const remaining = await deny(bucket.id, id, { read: true, write: true, owner: true });
    if (remaining) showRemaining(remaining);
    else note(["Access for ", named(name), " revoked."]);
  };
  const who = may("GetKeyInfo") ? el("a", { href: link("keys", id) }, name) : name;
  return { id, name, who, access, revoke: may("DenyBucketKey") ? revoke : undefined };
}

/**
 * @param {import("./grants.js").Grant} groupGrant
 * @returns {Row}
 */
function groupRow(groupGrant) {
  const name = "group " + groupGrant.group;
  const access = groupGrant.disabled ? "none: the group is disabled" : accessTitles[groupGrant.access];
  const revoke = may("SetGroupAccess") ? () => removeGrant(groupGrant) : undefined;
  return { id: name, name, who: ["Group ", named(groupGrant.group)], access, revoke };
}

/** @param {Row} row */
function revokeButton({ name, revoke }) {
  const properties = { class: "plain bad", "aria-label": "Revoke access of " + name };
  return revoke && button("Revoke", revoke, properties);
}

/**
 * accessCard lists everyone with access to a bucket.
 * @param {Bucket} bucket
 * @param {string} name
 */
export function accessCard(bucket, name) {
  const { id } = bucket;
  async function check() {
    /** @type {Key[]} */
    const keys = may("ListKeys") ? await get("ListKeys") : [];
    const choices = keys.map((k) => [k.id, label(k, keys)]);
    await checkAccess(id, choices);
  }
  const newKey = () => createKey({ id, name });
  const actions = [
    may("CheckAccess") && button("Check access", check),
    ["CreateKey", "AllowBucketKey"].every(may) && button("New key", newKey),
    ["ListKeys", "AllowBucketKey", "DenyBucketKey"].every(may) && button("Grant access", () => grant(bucket)),
  ];

  const rows = [
    ...(bucket.access ?? []).map((principal) => principalRow(principal, { id, name })),
    ...(bucket.groupGrants ?? []).map((groupGrant) => groupRow(groupGrant)),
  ];
  /** @type {{ title: string, class?: string, cell: (row: Row) => unknown, by?: (row: Row) => string }[]} */
  const columns = [
    { title: "Who", class: "name narrow", cell: (row) => row.who, by: (row) => (row.id ? row.name : "") },
    { title: "Access", class: "name narrow", cell: (row) => row.access },
    { title: "", cell: revokeButton },
  ];
  /** @param {Row} row */
  const found = (row) => [row.name, row.id ?? ""];
  return el(
    "section",
    { class: "card" },
    el("div", { class: "row" }, el("h2", {}, "Access"), el("span", { class: "end row" }, actions)),
    rows.length > 0
      ? browse("keys of " + id, rows, { columns, first: 0, found, none: "No matching key or group." })
      : el("p", { class: "dim" }, "No key has access yet."),
  );
}
