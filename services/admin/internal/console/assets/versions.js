// @ts-check
// The versions of a file, and how to restore one.
import { el, fill, s3URL, bytes, confirm, dialog, attempt, named, note, table } from "./lib.js";
import { copyFile } from "./copy.js";
import { versionsOf } from "./listing.js";
import { permissionsOf } from "./permissions.js";
import { dateTime } from "./text.js";
import { me } from "./user.js";

/** @import { Version } from "./listing.js" */
/** @import { Folder } from "./selection.js" */

const maxShown = 500;

/**
 * historyOf returns the newest versions of a file.
 * @param {string} bucket
 * @param {string} key
 */
async function historyOf(bucket, key) {
  /** @type {Version[]} */
  const all = [];
  for await (const version of versionsOf(bucket, key, { limit: maxShown })) {
    if (version.key !== key || all.push(version) === maxShown) break;
  }
  return all;
}

/**
 * mayErase asks if a restore would erase another version, as it does while versioning is suspended.
 * @param {string} bucket
 * @param {Version} restored
 */
async function mayErase(bucket, restored) {
  if (restored.versionId === "null" || (await permissionsOf(bucket)).versioning === "Enabled") return true;

  for await (const version of versionsOf(bucket, restored.key, {})) {
    if (version.key !== restored.key) break;
    if (version.versionId !== "null" || version.marker) continue;

    const lost = `${version.latest ? "current" : "old"} version from ${dateTime(version.modified)} (${bytes(version.size)})`;
    const lines = [
      ["Versioning is suspended, so restoring erases the ", lost, " of ", named(version.key), " permanently."],
      "To keep it, download it or enable versioning first.",
    ];
    return confirm("Erase a version?", lines, "Erase and restore", true);
  }
  return true;
}

/**
 * history shows the versions of a file. A restored version is copied, and becomes the newest one.
 * @param {Folder} folder
 * @param {string} key
 */
export async function history({ bucket, can, reload }, key) {
  const list = el("div", {});
  let close = () => {};

  /**
   * @param {Version} version
   * @param {Version} current
   */
  async function restore(version, current) {
    if (!(await mayErase(bucket, version))) return;
    try {
      await copyFile({ ...version, bucket }, { bucket, key }, current.marker ? null : current);
    } catch (error) {
      await show();
      throw error;
    }
    close();
    note(["The version of ", named(key), ` from ${dateTime(version.modified)} is restored.`]);
    await reload();
  }

  /**
   * @param {Version} version
   * @param {Version} current
   */
  function actions(version, current) {
    const href = s3URL({ bucket, key, query: { versionId: version.versionId } }, { token: me.urlToken });
    const onclick = () => attempt(() => restore(version, current));
    const readable = !version.marker && can.on("GetObjectVersion", key);
    return [
      readable && el("a", { href, download: true }, "Download"),
      " ",
      version.latest
        ? "current"
        : readable && can.on("PutObject", key) && el("button", { class: "plain", onclick }, "Restore"),
    ];
  }

  async function show() {
    const all = await historyOf(bucket, key);
    const rows = all.map((v) => [dateTime(v.modified), v.marker ? "deleted" : bytes(v.size), actions(v, all[0])]);
    fill(
      list,
      table([["Modified"], ["Size", "number"], [""]], rows, "The file no longer exists.", "stacked"),
      all.length === 1 &&
        el("p", { class: "dim" }, "The file has no older version. Buckets keep old versions once Versioning is on."),
      all.length === maxShown && el("p", { class: "dim" }, `The newest ${maxShown} versions are shown.`),
    );
  }

  await show();
  await dialog("Versions", (/** @type {() => void} */ closeDialog) => {
    close = closeDialog;
    return [list, el("div", { class: "row pinned" }, el("button", { class: "first", onclick: () => close() }, "Done"))];
  });
}
