// Updates the status page in place, and marks it as out of date when the updates stop. The style sheet does the
// marking on its own if this script does not run.
const root = document.documentElement;
const MAX_AGE_MS = 1000 * parseFloat(getComputedStyle(root).getPropertyValue("--max-age"));
const POLL_MS = 4000, TIMEOUT_MS = 10000;

// The monotonic clock stands still while a laptop sleeps, and the wall clock can be set back.
const now = () => ({ wall: Date.now(), monotonic: performance.now() });
const ageOf = time => Math.max(Date.now() - time.wall, performance.now() - time.monotonic);
// When the shown state was requested. The response may have been on its way for any length of time.
let requested = { wall: Date.now() - performance.now(), monotonic: 0 };
let request, pollTimer, expiryTimer;
const labels = document.body.dataset, icon = document.querySelector("link[rel=icon]"), plainIcon = icon.getAttribute("href");

function show(isCurrent) {
  const title = `${isCurrent ? labels.verdict : "Out of date"} \u00b7 ${labels.node} \u00b7 triarch`;
  const href = isCurrent ? labels.icon : plainIcon;
  root.className = isCurrent ? "current" : "stale";
  if (document.title != title) document.title = title;
  if (icon.getAttribute("href") != href) icon.href = href;
}

function check() {
  show(ageOf(requested) < MAX_AGE_MS);
}

// ---- The update changes only what differs, and moves no node. That keeps the focus, the selection and the scroll position.

function updateText(node, text) {
  const shorter = Math.min(node.length, text.length);
  let start = 0, end = 0;
  while (start < shorter && node.data[start] == text[start]) start++;
  while (start + end < shorter && node.data.at(-1 - end) == text.at(-1 - end)) end++;
  node.replaceData(start, node.length - start - end, text.slice(start, text.length - end));
}

function updateAttributes(node, wanted) {
  for (const name of node.getAttributeNames())
    if (!wanted.hasAttribute(name)) node.removeAttribute(name);
  for (const { name, value } of wanted.attributes)
    if (node.getAttribute(name) != value) node.setAttribute(name, value);
}

// Sections and the lines of a log come and go between the others, so their position does not identify them.
const keyOf = node => node.id || (node.matches?.(".log li") ? node.textContent : "");

function updateChildren(parent, wanted) {
  const children = [...wanted.childNodes], keys = new Set(children.map(keyOf)), unused = [];
  for (const node of [...parent.childNodes])
    if (keyOf(node) && !keys.has(keyOf(node))) node.remove();
    else unused.push(node);
  for (const child of children) {
    const key = keyOf(child);
    const i = key ? unused.findIndex(node => keyOf(node) == key) : child.nodeType == Node.TEXT_NODE ? 0 :
      unused.findIndex(node => keyOf(node) || node.nodeName == child.nodeName);
    if (unused[i]?.nodeName == child.nodeName && keyOf(unused[i]) == key) {
      unused.splice(0, i).forEach(node => node.remove());
      update(unused.shift(), child);
    } else {
      parent.insertBefore(child, unused[0] ?? null);
    }
  }
  unused.forEach(node => node.remove());
}

function update(node, wanted) {
  if (node.isEqualNode(wanted)) return;
  if (node.nodeType == Node.TEXT_NODE) return updateText(node, wanted.data);
  updateAttributes(node, wanted);
  updateChildren(node, wanted);
}

// ---- requests

// A browser extension may have added other style sheets.
const programOf = page => [...page.querySelectorAll("#style, #script")].map(node => node.textContent).join();

function accept(page, time) {
  if (programOf(page) != programOf(document)) return location.reload(); // another release of triarch answers now
  update(document.body, page.body);
  requested = time;
  clearTimeout(expiryTimer);
  expiryTimer = setTimeout(check, MAX_AGE_MS - ageOf(time) + 50);
  check();
}

// XMLHttpRequest parses the page without running anything in it, so no string has to become markup here.
// A browser runs a background tab's repeating timers only once a minute. It does not delay those that a response starts.
function poll() {
  const time = now(), previous = request, own = new XMLHttpRequest();
  request = own;
  previous?.abort();
  clearTimeout(pollTimer);
  own.open("GET", location.pathname + location.search);
  own.responseType = "document";
  own.timeout = TIMEOUT_MS;
  own.onloadend = () => {
    if (own != request) return;
    const page = own.status == 200 && own.response?.querySelector("#verdict") ? own.response : null;
    if (!page?.body.hasAttribute("data-paused")) pollTimer = setTimeout(poll, POLL_MS);
    if (page) accept(page, time);
  };
  own.send();
}

// Following a link while the master is down would replace the page with the browser's error page.
document.addEventListener("click", event => {
  const link = event.target.closest("a[href^='?']");
  if (!link || event.ctrlKey || event.metaKey || event.shiftKey || event.altKey) return;
  event.preventDefault();
  history.replaceState(null, "", link.href);
  poll();
});

// A frozen tab runs no timers, but its title stays visible.
document.addEventListener("freeze", () => show(false));
for (const name of ["resume", "visibilitychange"]) document.addEventListener(name, check);
setInterval(check, 1000); // no event says that a laptop has woken up
expiryTimer = setTimeout(check, MAX_AGE_MS - ageOf(requested) + 50);
if (!("paused" in labels)) pollTimer = setTimeout(poll, POLL_MS);
check();
