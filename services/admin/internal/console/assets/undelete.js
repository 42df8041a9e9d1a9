// @ts-check
// The deleted files of a versioned bucket, and how to restore them.
import { Failure, el, fill, plural, confirm, dialog, attempt, named, note, table } from "./lib.js";
import { copyFile } from "./copy.js";
import { nullVersionOf } from "./filestate.js";
import { versionsOf } from "./listing.js";
import { permissionsOf } from "./permissions.js";
import { firstNames } from "./selection.js";
import { dateTime } from "./text.js";
import { startTransfer } from "./transferlist.js";
import { Changed, removeMarker } from "./write.js";

/** @import { Version } from "./listing.js" */
/** @import { Folder } from "./selection.js" */

/**
 * A DeletedFile has the delete markers above its newest content, newest first.
 * @typedef {{ key: string, size: number, markers: Version[], content: Version }} DeletedFile
 */

const maxShown = 500;

/**
 * @param {string} bucket
 * @param {string} prefix
 * @returns {AsyncGenerator<DeletedFile>}
 */
async function* deletedFiles(bucket, prefix) {
  /** @type {Version[]} */
  let markers = [];
  for await (const version of versionsOf(bucket, prefix, {})) {
    if (version.latest) markers = [];
    if (!version.latest && markers.length === 0) continue;
    if (version.marker) {
      markers.push(version);
    } else if (markers.length > 0) {
      yield { key: version.key, size: 0, markers, content: version };
      markers = [];
    }
  }
}

/**
 * removeMarkers returns false if the markers cannot be removed, as in a protected history. It
 * removes the newest marker last, so that an interrupted restore leaves the file deleted.
 * @param {string} bucket
 * @param {DeletedFile} file
 * @param {AbortSignal} [signal]
 */
async function removeMarkers(bucket, { key, markers, content }, signal) {
  if (markers.some((marker) => marker.versionId === "null")) return false;

  const { value: latest } = await versionsOf(bucket, key, { limit: 1, signal }).next();
  if (latest?.key !== key) throw new Changed();
  if (latest.versionId === content.versionId && latest.etag === content.etag) return true; // by an earlier attempt
  if (latest.versionId !== markers[0].versionId) throw new Changed();

  try {
    for (const { versionId } of [...markers].reverse()) await removeMarker({ bucket, key }, versionId, signal);
    return true;
  } catch (error) {
    if (error instanceof Failure && error.status === 403) return false;
    throw error;
  }
}

/**
 * @param {string} bucket
 * @param {DeletedFile} file
 * @param {AbortSignal} [signal]
 */
async function undelete(bucket, file, signal) {
  if (await removeMarkers(bucket, file, signal)) return;

  const target = { bucket, key: file.key };
  const erases = file.content.versionId !== "null" && (await permissionsOf(bucket)).versioning === "Suspended";
  if (erases && !file.markers.some((marker) => marker.versionId === "null") && (await nullVersionOf(target))) {
    throw new Error("Versioning is suspended, so a restore would erase an older version. Enable versioning first.");
  }
  await copyFile({ ...file.content, bucket }, target, null, { signal });
}

/**
 * confirmAll returns all deleted files of a folder, or null unless the user wants to restore them.
 * Closing the dialog that shows the status stops the count.
 * @param {Folder} folder
 * @param {HTMLElement} status
 */
async function confirmAll({ bucket, prefix }, status) {
  const files = [];
  try {
    for await (const file of deletedFiles(bucket, prefix)) {
      if (!status.isConnected) return null;
      fill(status, `Counting: ${plural(files.push(file), "file")}`);
    }
  } finally {
    fill(status);
  }

  const lines = [...firstNames(files), "This includes the files of subfolders, however long ago they were deleted."];
  return (await confirm(`Restore ${plural(files.length, "deleted file")}?`, lines, "Restore")) ? files : null;
}

/**
 * showDeleted lists the deleted files of a folder that can be restored.
 * @param {Folder} folder
 */
export async function showDeleted(folder) {
  const { bucket, prefix, reload } = folder;
  /** @type {DeletedFile[]} */
  const shown = [];
  for await (const file of deletedFiles(bucket, prefix)) {
    if (shown.push(file) === maxShown) break;
  }

  /**
   * @param {DeletedFile} file
   * @param {HTMLElement} button
   */
  async function restore(file, button) {
    await undelete(bucket, file).finally(reload);
    const open = button.closest("dialog");
    button.closest("tr")?.remove();
    open?.querySelector("button")?.focus(); // the next file, or the way out
    note([named(file.key), " restored."]);
  }

  const status = el("p", { class: "dim", "aria-live": "polite" });
  /** @param {() => void} close */
  async function restoreAll(close) {
    const files = await confirmAll(folder, status);
    if (!files) return;
    close();
    await startTransfer({
      title: `Restore the deleted files in ${bucket}/${prefix}`,
      verb: "restored",
      refresh: reload,
      list: async () => files,
      process: (file, signal) => undelete(bucket, file, signal).then(() => true),
    });
  }

  const rows = shown.map((file) => {
    const button = el("button", { class: "plain", onclick: () => attempt(() => restore(file, button)) }, "Restore");
    return [file.key.slice(prefix.length), dateTime(file.markers[0].modified), button];
  });
  const none = "No deleted file can be restored here. Buckets keep deleted files once Versioning is on.";
  const more = `The first ${maxShown} deleted files are shown. Restore all also restores the others.`;
  await dialog("Deleted files", (/** @type {() => void} */ close) => [
    table([["Name", "name"], ["Deleted"], [""]], rows, none, "stacked"),
    shown.length === maxShown && el("p", { class: "dim" }, more),
    el(
      "div",
      { class: "row pinned" },
      shown.length > 1 && el("button", { onclick: () => attempt(() => restoreAll(close)) }, "Restore all"),
      el("button", { class: "first", onclick: () => close() }, "Done"),
      status,
    ),
  ]);
}
