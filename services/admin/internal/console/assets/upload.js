// @ts-check
// Uploads of chosen and dropped files, and new folders.
import { plural } from "./lib.js";
import { OverwriteGuard } from "./overwrite.js";
import { permissionsOf } from "./permissions.js";
import { putFile, abandon } from "./putfile.js";
import { startTransfer } from "./transferlist.js";
import { Changed } from "./write.js";

/** @typedef {{ file: File, path: string }} Chosen */

// An empty object whose key ends with a slash keeps a folder without files.
const folderMarker = new File([], "");

/**
 * @param {FileSystemEntry} entry
 * @param {string} path
 * @param {Chosen[]} found
 */
async function walk(entry, path, found) {
  if (entry.isFile) {
    const fileEntry = /** @type {FileSystemFileEntry} */ (entry);
    found.push({ file: await new Promise((resolve, reject) => fileEntry.file(resolve, reject)), path });
    return;
  }

  const reader = /** @type {FileSystemDirectoryEntry} */ (entry).createReader();
  const before = found.length;
  for (;;) {
    /** @type {FileSystemEntry[]} */
    const batch = await new Promise((resolve, reject) => reader.readEntries(resolve, reject));
    if (batch.length === 0) break;
    for (const child of batch) await walk(child, `${path}/${child.name}`, found);
  }
  if (found.length === before) found.push({ file: folderMarker, path: path + "/" });
}

/**
 * dropped lists the dropped files, including those in dropped folders.
 * @param {DataTransfer} data
 */
export async function dropped(data) {
  /** @type {Chosen[]} */
  const found = [];
  const entries = [...data.items].flatMap((item) => item.webkitGetAsEntry() ?? []);
  for (const entry of entries) await walk(entry, entry.name, found);
  return found;
}

/**
 * createFolder succeeds also if the folder exists.
 * @param {string} bucket
 * @param {string} key
 */
export async function createFolder(bucket, key) {
  const upload = { bucket, key, file: folderMarker, signal: new AbortController().signal, report: () => {} };
  try {
    await putFile(upload, null);
  } catch (error) {
    if (!(error instanceof Changed)) throw error;
  }
}

/**
 * upload stores files below a prefix.
 * @param {string} bucket
 * @param {string} prefix
 * @param {Chosen[]} files
 * @param {() => Promise<void>} [refresh]
 */
export function upload(bucket, prefix, files, refresh) {
  /** @type {OverwriteGuard} */
  let guard;
  return startTransfer({
    title: `Upload ${files.length === 1 ? files[0].path : plural(files.length, "file")} to ${bucket}/${prefix}`,
    verb: "uploaded",
    refresh,
    async list() {
      guard = new OverwriteGuard(bucket, (await permissionsOf(bucket)).versioning, files.length > 1);
      return files.map(({ file, path }) => ({ key: prefix + path, size: file.size, file }));
    },
    async process({ key, size, file }, signal, report) {
      const upload = { bucket, key, file, signal, report };
      const written = await guard.write({ key, size }, (seen) => putFile(upload, seen));
      if (!written) await abandon(upload);
      return written;
    },
    async complete() {
      const fromChooser = files.some(({ file }) => file.webkitRelativePath);
      return fromChooser ? "Browsers omit empty subfolders, unless you drop the folder on the page." : "";
    },
  });
}
