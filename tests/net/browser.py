#!/usr/bin/env python3
"""Checks the status page in Chromium, which it drives through the DevTools protocol on a pipe.

usage: browser.py URL SCREENSHOT-DIRECTORY

Each line of standard input is a state: NAME, then pairs of a CSS selector and a regular expression for its text,
separated by tabs. The answer is one line, "ok" or the failures. Every state is also checked in light and dark mode and at
two widths. A line that begins with "open_page" names a step of open_page.py and its arguments instead.
CHROMIUM names the browser if it is not "chromium" on PATH.
"""
import base64
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import time
import urllib.request

from open_page import OpenPage

WAIT_S = 60
VIEWS = [("light", 1120), ("dark", 1120), ("light", 320), ("dark", 375)]

# Returns the faults that no state may have. The contrast is that of WCAG 2, level AA.
AUDIT = """((dark, width) => {
  const faults = [];
  const rgb = color => color.match(/[\\d.]+/g).map(Number);
  const luminance = color => rgb(color).slice(0, 3).map(c => (c /= 255) <= 0.03928 ? c / 12.92 : ((c + 0.055) / 1.055) ** 2.4)
    .reduce((sum, c, i) => sum + c * [0.2126, 0.7152, 0.0722][i], 0);
  const background = e => (color => rgb(color).length == 3 ? color : background(e.parentElement))(getComputedStyle(e).backgroundColor);
  if (document.documentElement.scrollWidth > width) faults.push("the page scrolls horizontally");
  if (luminance(background(document.body)) < 0.5 != dark) faults.push("the background ignores the color scheme");
  if (document.querySelector("script ~ script, body script, img, iframe, [onerror]") || window.injected) faults.push("text became markup");
  if (performance.getEntriesByType("resource").length) faults.push("the page loads other resources");
  for (const e of document.querySelectorAll("body *:not(svg *)")) {
    if (![...e.childNodes].some(n => n.nodeType == Node.TEXT_NODE && n.data.trim())) continue;
    const [low, high] = [luminance(getComputedStyle(e).color), luminance(background(e))].sort((a, b) => a - b);
    const right = (e.closest(".card") || document.body).getBoundingClientRect().right;
    if ((high + 0.05) / (low + 0.05) < 4.5) faults.push("low contrast: " + e.innerText);
    if (e.getBoundingClientRect().right > right || getComputedStyle(e).textOverflow != "ellipsis" && e.scrollWidth > e.clientWidth + 24)
      faults.push("cut off: " + e.innerText);
  }
  return faults;
})"""


class Browser:
    def __init__(self, profile):
        (commands, to_browser), (from_browser, answers) = os.pipe(), os.pipe()
        flags = ["--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
                 "--disable-component-update", "--disable-sync", "--disable-extensions", "--no-proxy-server", "--hide-scrollbars",
                 "--enable-features=IntensiveWakeUpThrottling:grace_period_seconds/10",  # of background tabs; the default is 5 minutes
                 "--host-resolver-rules=MAP rebound.test 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
                 "--remote-debugging-pipe", f"--user-data-dir={profile}"] + (["--no-sandbox"] if os.geteuid() == 0 else [])
        self.process = subprocess.Popen(  # the protocol uses the descriptors 3 and 4
            ["sh", "-c", 'exec "$@" 3<&0 4>&1 </dev/null >&2', "sh", os.environ.get("CHROMIUM", "chromium"), *flags, "about:blank"],
            stdin=commands, stdout=answers)
        os.close(commands)
        os.close(answers)
        self.output, self.input, self.buffer, self.serial, self.session = to_browser, from_browser, b"", 0, {}
        self.events = []
        target = self.call("Target.createTarget", url="about:blank")
        self.session = self.call("Target.attachToTarget", targetId=target["targetId"], flatten=True)
        self.call("Page.enable")

    def receive(self):
        while b"\0" not in self.buffer:
            data = os.read(self.input, 1 << 20)
            if not data:
                raise EOFError("the browser has exited")
            self.buffer += data
        text, self.buffer = self.buffer.split(b"\0", 1)
        message = json.loads(text)
        self.events.append(message.get("method"))
        return message

    def call(self, method, **params):
        return self.call_in(self.session, method, **params)

    def call_in(self, session, method, **params):
        self.serial += 1
        os.write(self.output, json.dumps({"id": self.serial, "method": method, "params": params, **session}).encode() + b"\0")
        while (message := self.receive()).get("id") != self.serial:
            pass
        if "error" in message:
            raise RuntimeError(f"{method}: {message['error']}")
        return message["result"]

    def open(self, url):
        self.events = []
        self.call("Page.navigate", url=url)
        while "Page.loadEventFired" not in self.events:
            self.receive()

    def evaluate(self, expression):
        result = self.call("Runtime.evaluate", expression=expression, returnByValue=True)
        if "exceptionDetails" in result:
            raise RuntimeError(result["result"]["description"])
        return result["result"].get("value")

    def text(self, selector):
        texts = self.evaluate(f"[...document.querySelectorAll({json.dumps(selector)})].map(e => e.innerText ?? e.textContent)")
        return " | ".join(" ".join(text.split()) for text in texts)

    def emulate(self, scheme, width):
        self.call("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}])
        self.call("Emulation.setDeviceMetricsOverride", width=width, height=800, deviceScaleFactor=1, mobile=False)

    def screenshot(self, path, width):
        clip = {"x": 0, "y": 0, "width": width, "height": self.evaluate("document.documentElement.scrollHeight"), "scale": 1}
        self.save(self.call("Page.captureScreenshot", clip=clip, captureBeyondViewport=True), path)

    def save(self, screenshot, path):
        path.write_bytes(base64.b64decode(screenshot["data"]))


def fetch(url):
    try:
        return urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, timeout=10).read().decode()
    except OSError:
        return ""


def wait_for_text(browser, url, expected):
    """Waits for the first expression without the browser, which costs more."""
    end = time.monotonic() + WAIT_S
    while not re.search(expected[0][1], re.sub("<[^>]*>", " ", fetch(url))) and time.monotonic() < end:
        time.sleep(0.1)
    while True:
        browser.open(url + "?refresh=off")
        faults = [f"{selector}: wanted {pattern}, got {text}" for selector, pattern in expected
                  if not re.search(pattern, text := browser.text(selector))]
        if not faults or time.monotonic() > end:
            return faults
        time.sleep(0.5)


def check_state(browser, url, directory, name, expected):
    browser.call("Page.bringToFront")  # a covered window draws no screenshot
    faults = wait_for_text(browser, url, expected)
    (directory / f"{name}.html").write_text(fetch(url))
    for scheme, width in VIEWS:
        browser.emulate(scheme, width)
        faults += [f"{scheme}, {width} px: {fault}" for fault in browser.evaluate(f"{AUDIT}({json.dumps(scheme == 'dark')}, {width})")]
        if faults or os.environ.get("TEST_CASE") == "screenshots" or (scheme, width) == VIEWS[0]:
            browser.screenshot(directory / f"{name}-{scheme}-{width}.png", width)
    return faults


def check_rebinding(browser, url):
    """Opens the page under a name that resolves to 127.0.0.1, as a web site can arrange."""
    browser.open(url.replace("127.0.0.1", "rebound.test"))
    text = browser.text("body")
    return [] if "the Host header must be" in text and "Control plane" not in text else [f"got {text}"]


def check_policy(browser, url):
    """Adds markup, as a text could if it were not escaped."""
    browser.open(url + "?refresh=off")
    browser.evaluate("""for (const add of [
      () => document.body.insertAdjacentHTML("beforeend", "<img src=data:, onerror='window.injected=1'>"),
      () => document.body.append(Object.assign(document.createElement("script"), {text: "window.injected=1"})),
      () => document.body.append(Object.assign(document.createElement("style"), {textContent: "main { display: none }"})),
    ]) try { add() } catch {}""")
    is_intact = "!window.injected && !document.querySelector('img') && document.querySelector('main').checkVisibility()"
    return [] if browser.evaluate(is_intact) else ["the browser accepts foreign markup"]


def main():
    url, directory, profile = sys.argv[1], pathlib.Path(sys.argv[2]), tempfile.mkdtemp()
    directory.mkdir(parents=True, exist_ok=True)
    browser = Browser(profile)
    page = OpenPage(browser, url, directory)
    try:
        for line in sys.stdin:
            name, *words = line.rstrip("\n").split("\t")
            faults = (check_rebinding(browser, url) if name == "rebinding" else
                      check_policy(browser, url) if name == "policy" else
                      getattr(page, words[0])(*words[1:]) if name == "open_page" else
                      check_state(browser, url, directory, name, list(zip(words[::2], words[1::2]))))
            print(" ".join("; ".join(faults).split()) or "ok", flush=True)
    finally:
        browser.process.terminate()
        browser.process.wait()
        shutil.rmtree(profile, ignore_errors=True)


if __name__ == "__main__":
    main()
