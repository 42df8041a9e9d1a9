// Counts the console's requests that change files. writes.held delays them until it resolves, and the
// response to the one with the number writes.lose is lost after the server has executed it.
const writes = { count: 0, open: 0, held: null, lose: 0 };
Object.assign(window, { writes });

async function intercept(method, url, perform) {
  if (["GET", "HEAD", undefined].includes(method) || !/\/s3\?|RewindBucket/.test(url)) return perform();

  const number = ++writes.count;
  writes.open++;
  try {
    await writes.held;
    const response = await perform();
    if (number === writes.lose) throw new TypeError("the response is lost");
    return response;
  } finally {
    writes.open--;
  }
}

const realFetch = fetch;
window.fetch = (url, options) => intercept(options?.method, url, () => realFetch(url, options));

window.XMLHttpRequest = class extends XMLHttpRequest {
  open(method, url) {
    this.request = [method, url];
    super.open(method, url);
  }

  send(body) {
    const ended = this.onloadend;
    const perform = () =>
      new Promise((resolve) => {
        this.onloadend = resolve;
        super.send(body);
      });
    intercept(...this.request, perform)
      .catch(() => Object.defineProperty(this, "status", { value: 0 }))
      .then(ended);
  }
};

// This stands in for the browser's file dialog.
const realClick = HTMLInputElement.prototype.click;
HTMLInputElement.prototype.click = function () {
  if (this.type !== "file") return realClick.call(this);
  const chosen = new DataTransfer();
  chosen.items.add(new File(["uploaded"], "new"));
  this.files = chosen.files;
  return this.dispatchEvent(new Event("change"));
};
