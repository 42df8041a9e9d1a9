// @ts-check
// The page on which a person manages their own access keys and share links.
import { el, own, form, confirm, snippets, table, named, note } from "./lib.js";
import { dateText, durations, durationText } from "./lifetime.js";
import { button, remark, rowButton, section } from "./section.js";
import { shell } from "./text.js";
import { me } from "./user.js";
import { refresh, view } from "./view.js";

/**
 * @typedef {{ id: string, name: string, expires: string | null }} OwnKey
 * @typedef {{ id: string, bucket: string, key: string, expires: string }} ShareLink
 */

// Without a final slash, rclone first looks for a file with the folder's name, which is refused.
function folderExample() {
  const [path] = Object.entries(me.folders ?? {}).map(([bucket, [prefix]]) => `hangar:${bucket}/${prefix}`);
  return path ? shell`\nrclone ls ${path}` : "";
}

/** @param {{ accessKeyId: string, secretAccessKey: string, expires: string }} key */
function showSecret({ accessKeyId: id, secretAccessKey: secret, expires }) {
  const configurations = [
    ["Any S3 client", `Endpoint    ${me.s3}\nRegion      ${me.region}\nAccess key  ${id}\nSecret key  ${secret}`],
    [
      "rclone",
      shell`rclone config create hangar s3 provider=Other no_check_bucket=true endpoint=${me.s3} region=${me.region} access_key_id=${id} secret_access_key=${secret}` +
        folderExample(),
    ],
    [
      "aws command line",
      shell`export AWS_ENDPOINT_URL=${me.s3} AWS_DEFAULT_REGION=${me.region}\nexport AWS_ACCESS_KEY_ID=${id} AWS_SECRET_ACCESS_KEY=${secret}`,
    ],
  ];
  const hints = [
    `It expires on ${dateText(expires)}.`,
    me.folders && " In rclone, end the path of your folder with a slash.",
  ];
  return snippets("Copy the secret key: it is shown only once", configurations, hints);
}

async function createKey() {
  const { maxSeconds } = await own("own");
  const choices = durations(maxSeconds)
    .reverse()
    .map((seconds) => [seconds, durationText(seconds)]);
  const fields = [
    ["name", "Name", { required: true, placeholder: "rclone on the laptop" }],
    ["seconds", "Valid for", choices, "The operator sets the longest duration."],
  ];
  /** @param {Record<string, string>} values */
  const create = ({ name, seconds }) => own("own/key", { name, seconds: Number(seconds) });

  const key = await form("New access key", fields, "Create", create);
  if (key) await Promise.all([showSecret(key), refresh()]);
}

/** @param {ShareLink} link */
async function showLink(link) {
  const { url } = await own("own/link/sign", { id: link.id, endpoint: me.sharedS3 });
  await snippets(link.key, [["Share link", url]], `It expires on ${dateText(link.expires)}.`);
}

/**
 * @param {OwnKey[]} keys
 * @param {(key: OwnKey) => unknown} actions
 */
export function keyTable(keys, actions) {
  const rows = keys.map((key) => [key.name, key.id, key.expires ? dateText(key.expires) : "never", actions(key)]);
  return table([["Name", "name"], ["Access key"], ["Expires", "when"], [""]], rows, "No access keys.", "stacked");
}

/**
 * @param {ShareLink[]} links
 * @param {(link: ShareLink) => unknown} [actions]
 */
export function linkTable(links, actions) {
  const rows = links.map((link) => [link.key, link.bucket, dateText(link.expires), actions?.(link)]).reverse();
  return table([["File", "name"], ["Bucket", "name"], ["Expires", "when"], [""]], rows, "No share links.", "stacked");
}

/** @param {HTMLElement} place */
export default async function show(place) {
  await view(place, () => own("own"), keysAndLinks);
}

/** @param {{ keys: OwnKey[], links: ShareLink[] }} answer */
function keysAndLinks({ keys, links }) {
  /**
   * @param {"key" | "link"} kind
   * @param {string} id
   * @param {string} name
   */
  const revokeButton = (kind, id, name) =>
    rowButton("Revoke", name, async () => {
      const effect = [`The ${kind} for `, named(name), " stops working at once."];
      if (!(await confirm(`Revoke the ${kind}?`, [effect], "Revoke", true))) return;
      await own(`own/${kind}/revoke`, { id });
      note(`The ${kind} is revoked.`);
      await refresh();
    });

  const keyHint =
    me.kind === "key"
      ? "A key lets rclone or another S3 client do what you may do, and never more."
      : "An administrator's role has no access keys. To create one, choose a role with files in the menu.";
  return [
    el("div", { class: "head" }, el("h1", {}, "My keys and links")),
    section(
      "Access keys",
      me.kind === "key" && button("New key", () => createKey(), { class: "first" }),
      remark(keyHint),
      keyTable(keys, (key) => revokeButton("key", key.id, key.name)),
    ),
    section(
      "Share links",
      false,
      remark("To create a link, choose Share on a file."),
      linkTable(links, (link) => [
        rowButton("Show", link.key, () => showLink(link)),
        revokeButton("link", link.id, link.key),
      ]),
    ),
  ];
}
