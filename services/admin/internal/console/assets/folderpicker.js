// @ts-check
// Form fields for a bucket and a folder, which can be typed or picked from a list.
import { el, fill } from "./lib.js";
import { icon } from "./chart.js";
import { listPage, parentOf } from "./listing.js";
import { folderKey } from "./selection.js";
import { messageOf } from "./transfer.js";
import { me } from "./user.js";

/**
 * subfolders returns a page of folders. Outside the folders to which the user is limited, it
 * returns those, because a listing would be denied.
 * @param {string} bucket
 * @param {string} prefix
 * @param {string} token
 * @param {AbortSignal} signal
 */
async function subfolders(bucket, prefix, token, signal) {
  const roots = me.folders?.[bucket];
  if (roots && !roots.some((root) => prefix.startsWith(root))) {
    return { keys: roots.filter((root) => root.startsWith(prefix)), next: "" };
  }

  const { entries, next } = await listPage(bucket, prefix, { delimiter: "/", token, signal });
  return { keys: entries.filter((entry) => entry.folder).map((entry) => entry.key), next };
}

export class FolderPicker {
  #requests = new AbortController();
  #picked = ""; // an existing prefix, which is used as it is
  #list = el("div", { class: "folders", role: "group", "aria-label": "Subfolders", tabindex: 0 });
  #path = el("input", { spellcheck: "false", autocapitalize: "off", oninput: () => this.#show() });
  #buckets = el("select", { onchange: () => this.#open("") });

  /**
   * @param {string[]} buckets the first is selected
   * @param {string} prefix
   */
  constructor(buckets, prefix) {
    fill(
      this.#buckets,
      buckets.map((name) => el("option", { value: name }, name)),
    );
    const hint = el("span", { class: "hint" }, "Pick one below, or type a new one. Empty for the top level.");
    this.elements = [
      buckets.length > 1 && el("label", {}, "Bucket", this.#buckets),
      el("label", {}, "Folder", this.#path, hint),
      this.#list,
    ];
    this.#open(prefix);
  }

  /** @returns {string} */
  get bucket() {
    return this.#buckets.value;
  }

  get prefix() {
    return this.#picked || folderKey(this.#path.value);
  }

  /** @param {string} prefix */
  #open(prefix) {
    this.#path.value = prefix;
    this.#show(prefix);
  }

  #show(picked = "") {
    this.#picked = picked;
    this.#requests.abort();
    this.#requests = new AbortController();
    fill(this.#list);
    this.#addPage("");
  }

  /**
   * @param {unknown} label
   * @param {() => void} action
   */
  #addButton(label, action) {
    const onclick = () => {
      this.#list.focus();
      button.remove();
      action();
    };
    const button = el("button", { type: "button", class: "plain", onclick }, label);
    this.#list.append(button);
  }

  /** @param {string} token */
  async #addPage(token) {
    const { signal } = this.#requests;
    try {
      const { bucket, prefix } = this;
      if (prefix && !token) this.#addButton("Up one level", () => this.#open(parentOf(prefix)));

      const { keys, next } = await subfolders(bucket, prefix, token, signal);
      signal.throwIfAborted();
      for (const key of keys) this.#addButton([icon("folder"), " ", key.slice(prefix.length)], () => this.#open(key));
      if (next) this.#addButton("Look for more folders", () => this.#addPage(next));
      else if (keys.length === 0 && !token) this.#list.append(el("p", { class: "dim" }, "No subfolders."));
    } catch (error) {
      if (!signal.aborted) this.#list.append(el("p", { class: "dim" }, messageOf(error)));
    }
  }
}
