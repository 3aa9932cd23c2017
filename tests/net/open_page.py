"""The steps of browser.py for a status page that stays open, in a tab for each way to use it."""
import json
import re
import time

LIMIT_S = 15
# What a reader sees. The notice counts only if it is on the screen, wherever the page is scrolled to.
LOOK = """(() => {
  const notice = document.querySelector("#stale"), box = notice?.getBoundingClientRect();
  return notice && {notice: box.height && box.top >= 0 && box.bottom <= innerHeight ? notice.innerText : "", title: document.title,
    gray: getComputedStyle(document.querySelector("main")).filter == "grayscale(1)", verdict: document.querySelector("#verdict").innerText,
    header: document.querySelector("header").innerText, events: document.querySelectorAll("#events li").length};
})()"""
# Where the reader is: the selected text, its height on the screen, and the link with the focus.
PLACE = "[String(getSelection()), Math.round(getSelection().getRangeAt(0).getBoundingClientRect().top), document.activeElement.text]"
# Counts the updates, and those after which the page differs from the response.
COMPARE = """window.updates = [0, 0]; {
  const send = XMLHttpRequest.prototype.send;
  XMLHttpRequest.prototype.send = function () {
    let wanted;
    this.addEventListener("load", () => wanted = this.response.body.cloneNode(true));
    this.addEventListener("loadend", () => { if (wanted) updates = [updates[0] + 1, updates[1] + !wanted.isEqualNode(document.body)] });
    send.call(this);
  };
}"""


def until(function, seconds=60):
    end = time.monotonic() + seconds
    while not (value := function()) and time.monotonic() < end:
        time.sleep(0.2)
    return value


class Tab:
    def __init__(self, browser, url, has_script=True):
        self.browser, self.has_script = browser, has_script
        target = browser.call_in({}, "Target.createTarget", url="about:blank", newWindow=True, width=1120, height=700)
        self.session = browser.call_in({}, "Target.attachToTarget", flatten=True, **target)
        self.call("Emulation.setScriptExecutionDisabled", value=not has_script)
        self.call("Page.navigate", url=url)
        until(self.look)

    def call(self, method, **params):
        return self.browser.call_in(self.session, method, **params)

    def evaluate(self, expression):
        return self.call("Runtime.evaluate", expression=expression, returnByValue=True)["result"].get("value")

    def look(self):
        try:
            return self.evaluate(LOOK) or {}
        except RuntimeError:  # between two documents
            return {}

    def click(self, text):
        self.evaluate(f"[...document.links].find(link => link.text.startsWith({json.dumps(text)})).click()")

    def is_current(self, node):
        look = self.look()
        return look and not look["notice"] and not look["gray"] and "Last known" not in look["verdict"] and f"seen by {node} " in look["header"]

    def is_stale(self, pattern):
        look = self.look()
        return (look and re.search(pattern, " ".join(look["notice"].split())) and look["gray"] and look["verdict"].startswith("Last known")
                and re.match("Out of date · " if self.has_script else r"\w+ · triarch$", look["title"]))


class OpenPage:
    """Each public method is a step, and returns its faults."""

    def __init__(self, browser, url, directory):
        self.browser, self.url, self.directory, self.tabs = browser, url, directory, {}

    def _background_title(self):
        """No debugger is attached to that tab, because the browser might then not throttle it."""
        return self.browser.call_in({}, "Target.getTargetInfo", **self.background)["targetInfo"]["title"]

    def _wait(self, conditions, seconds):
        """Returns a fault for each tab whose condition has not held within that time."""
        def all_hold():
            for name in [name for name, holds in conditions.items() if holds()]:
                del conditions[name]
            return not conditions
        until(all_hold, seconds)
        return [f"{name}: {self.tabs[name].look() if name in self.tabs else self._background_title()}" for name in conditions]

    def _screenshots(self, state):
        for name, tab in self.tabs.items():
            self.browser.save(tab.call("Page.captureScreenshot"), self.directory / f"open-{state}-{name}.png")

    def open(self):
        self.background = self.browser.call_in({}, "Target.createTarget", url=self.url + "?range=1h", background=True)
        session = self.browser.call_in({}, "Target.attachToTarget", flatten=True, **self.background)
        if not until(lambda: self.browser.call_in(session, "Runtime.evaluate", expression="document.hidden")["result"]["value"]):
            return ["the background tab is visible"]
        self.browser.call_in({}, "Target.detachFromTarget", **session)
        self.tabs = {name: Tab(self.browser, self.url + anchor) for name, anchor in [("plain", ""), ("anchor", "#timeline"), ("events", "")]}
        self.tabs["plain"].call("Emulation.setDeviceMetricsOverride", width=375, height=700, deviceScaleFactor=1, mobile=False)
        events = self.tabs["events"]
        events.call("Emulation.setDeviceMetricsOverride", width=1120, height=250, deviceScaleFactor=1, mobile=False)
        events.evaluate(COMPARE)
        events.evaluate("document.head.append(document.createElement('style'))")  # as a browser extension does
        events.click("Show all")
        if not until(lambda: events.look()["events"] > 8):
            return [f"not all events: {events.look()}"]
        events.evaluate("line = document.querySelector('#events li:nth-child(3)'); document.querySelector('#events a').focus(); "
                        "line.scrollIntoView(); getSelection().selectAllChildren(line.querySelector('p'))")
        self.place, self.events = events.evaluate(PLACE), events.look()["events"]
        return [] if all(self.place) else [f"no selection or focus: {self.place}"]

    def keeps_place(self):
        """Needs a new event since open()."""
        tab = self.tabs["events"]
        if not until(lambda: tab.look()["events"] > self.events):
            return ["no new event"]
        place, (updates, wrong) = tab.evaluate(PLACE), tab.evaluate("updates")
        if wrong or not updates:
            return [f"{wrong} of {updates} updates are wrong"]
        return [] if place[::2] == self.place[::2] and abs(place[1] - self.place[1]) < 2 else [f"wanted {self.place}, got {place}"]

    def current(self, node):
        """Waits for two updates of each tab."""
        faults = []
        for _ in range(2):
            before = {name: tab.look().get("header") for name, tab in self.tabs.items()}
            faults += self._wait({name: lambda tab=tab, old=before[name]: tab.is_current(node) and tab.look().get("header") != old
                                  for name, tab in self.tabs.items()}, 30)
        faults += self._wait({"background": lambda: re.match(f"(?!Out of date).* · {node} ", self._background_title())}, 30)
        self._screenshots(f"current-{node}")
        return faults

    def stale(self, state, since_s, pattern):
        """`since_s` is the time of the fault."""
        conditions = {name: lambda tab=tab: tab.is_stale(pattern) for name, tab in self.tabs.items() if tab.has_script}
        conditions["background"] = lambda: self._background_title().startswith("Out of date")
        faults = self._wait(conditions, float(since_s) + LIMIT_S - time.time())
        (self.directory / f"open-{state}.seconds").write_text(f"{time.time() - float(since_s):.1f}\n")
        self.tabs["anchor"].click("1h")
        if tab := self.tabs.get("no-script"):
            time.sleep(max(0, float(since_s) + LIMIT_S - 1 - time.time()))
            tab.call("Page.stopLoading")  # the debugger gets no answers while the page reloads
            faults += self._wait({"no-script": lambda: tab.is_stale(pattern)}, 0)
        time.sleep(1)
        self._screenshots(state)
        self.tabs.pop("no-script", None)
        return faults + self._wait({"anchor": lambda: self.tabs["anchor"].is_stale(pattern)}, 0)

    def stays_current(self, node, seconds):
        end = time.monotonic() + float(seconds)
        while time.monotonic() < end:
            if faults := self._wait({"background": lambda: not self._background_title().startswith("Out of date"),
                                     **{name: lambda tab=tab: tab.is_current(node) for name, tab in self.tabs.items()}}, 0):
                return faults
            time.sleep(1)
        return []

    def wakes_up(self):
        """Needs a connection that has only just hung. During a suspend, only the wall clock advances."""
        tab = self.tabs["plain"]
        if tab.is_stale(""):
            return ["already out of date"]
        tab.evaluate("{ const real = Date.now; Date.now = () => real() + 3600e3 }")
        return self._wait({"plain": lambda: tab.is_stale("out of date")}, 3)

    def pauses(self, node):
        tab = self.tabs["plain"]
        tab.click("Pause updates")
        faults = self._wait({"plain": lambda: tab.is_stale("Updates are paused")}, LIMIT_S)
        self._screenshots("paused")
        tab.click("Resume them")
        return faults + self._wait({"plain": lambda: tab.is_current(node)}, LIMIT_S)

    def reloads(self, node):
        """Makes the open page look like that of another release."""
        tab = self.tabs["anchor"]
        tab.evaluate("window.isOld = true; document.querySelector('#script').remove()")
        return self._wait({"anchor": lambda: tab.is_current(node) and tab.evaluate("!window.isOld")}, LIMIT_S)

    def freezes(self):
        """A browser freezes a tab to save energy."""
        tab = Tab(self.browser, self.url)
        tab.call("Page.setWebLifecycleState", state="frozen")
        title = tab.evaluate("document.title")
        tab.call("Page.close")
        return [] if title.startswith("Out of date") else [title]

    def command(self, node):
        """Saves the command that the notice gives for that node."""
        text = self.tabs["plain"].evaluate(
            f"[...document.querySelectorAll('#stale li')].find(li => li.firstChild.textContent == {json.dumps(node)}).lastChild.innerText")
        (self.directory / "command").write_text(text or "")
        return [] if text else ["no command"]

    def open_without_script(self, node):
        tab = self.tabs["no-script"] = Tab(self.browser, self.url + "#events", has_script=False)
        first = tab.look()["header"]
        return self._wait({"no-script": lambda: tab.look().get("header", first) != first and tab.is_current(node)}, LIMIT_S)
