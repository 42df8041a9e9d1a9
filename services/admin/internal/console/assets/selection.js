// @ts-check
// The selected files and folders of the file browser.
import { count, named, plural } from "./lib.js";
import { filesOf, listPage, parentOf } from "./listing.js";

/** @import { Entry } from "./listing.js" */
/** @typedef {{ bucket: string, can: Awaited<ReturnType<typeof import("./permissions.js").permissionsOf>> }} Bucket */
/** @typedef {Bucket & { prefix: string, reload: () => Promise<void> }} Folder */

const maxNames = 10;

/** @param {string} key */
export const nameOf = (key) => key.slice(parentOf(key).length);

/** @param {Entry[]} selection */
export const describe = (selection) =>
  selection.length === 1 ? nameOf(selection[0].key) : plural(selection.length, "item");

/**
 * firstNames returns lines for a question about many files.
 * @param {{ key: string }[]} files
 */
export const firstNames = (files) => [
  ...files.slice(0, maxNames).map((file) => named(file.key)),
  files.length > maxNames && `and ${count(files.length - maxNames)} more`,
];

/**
 * leftBehind returns a remark if a folder that was moved or deleted still has files.
 * @param {string} bucket
 * @param {Entry[]} selection
 */
export async function leftBehind(bucket, selection) {
  for (const { key } of selection.filter((entry) => entry.folder)) {
    const [first] = (await listPage(bucket, key, { limit: 1 })).entries;
    if (first) return `${key} remains, with files that were skipped or added meanwhile, such as ${first.key}.`;
  }
  return "";
}

/**
 * allFiles returns the selected files, including those in selected folders.
 * @param {string} bucket
 * @param {Entry[]} selection
 * @param {{ signal?: AbortSignal, show?: (status: string) => void, limit?: number }} options
 */
export async function allFiles(bucket, selection, { signal, show, limit = Infinity }) {
  /** @type {Entry[]} */
  const files = [];
  for await (const page of filesOf(bucket, selection, signal)) {
    files.push(...page);
    if (files.length > limit)
      throw new Error(`More than ${count(limit)} files are selected. Use aws s3 with --recursive.`);
    show?.(`Counting: ${plural(files.length, "file")}`);
  }
  return files;
}

/**
 * folderKey turns a typed path into a prefix.
 * @param {string} path
 */
export function folderKey(path) {
  const names = path.split("/").filter(Boolean);
  if (names.includes(".") || names.includes("..")) throw new Error("Write the whole path, without . and .. as names.");
  return names.map((name) => name + "/").join("");
}
