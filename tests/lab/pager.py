#!/usr/bin/env python3
"""The person on call: receives Alertmanager's notifications, and counts the pages for each fault and operation.

usage: pager.py listen LOG      serves the webhooks of the packaged alertmanager.yaml, and appends their alerts to LOG
       pager.py table LOG       prints the pages, and fails if they are not the expected ones

A page is an alert that the webhook gets as firing for the first time, or again after it was resolved. The scenario adds:

       TIME begin ALERT/NODE|- TITLE     a fault or operation begins, and should cause this page, or none
       TIME end ALERT/NODE               the fault is fixed, so the alert may now be resolved
"""
import dataclasses
import http.server
import json
import sys
import time


@dataclasses.dataclass
class Row:
    title: str
    began: float
    expected: list
    pages: list = dataclasses.field(default_factory=list)  # (alert, severity, seconds)
    false_resolved: list = dataclasses.field(default_factory=list)
    fixed: bool = False

    def paged(self):
        return [page[0] for page in self.pages]


def listen(log):
    class Webhook(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            alerts = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["alerts"]
            with open(log, "a", encoding="utf-8") as f:
                for alert in alerts:
                    name = f"{alert['labels']['alertname']}/{alert['labels'].get('node', '')}"
                    f.write(f"{time.time():.1f} {alert['status']} {name} {self.path[1:]} {alert['fingerprint']}\n")
            self.send_response(200)
            self.end_headers()

    http.server.HTTPServer(("127.0.0.1", 5001), Webhook).serve_forever()


def read_rows(log):
    rows, firing = [Row("before the first fault", 0, [])], set()
    with open(log, encoding="utf-8") as f:
        events = [line.rstrip().split(" ", 3) for line in f]
    for at, what, alert, *rest in events:
        if what == "begin":
            rows.append(Row(rest[0], float(at), [] if alert == "-" else [alert]))
            continue
        row = next((row for row in reversed(rows) if alert in row.expected), rows[-1])
        if what == "end":
            row.fixed = True
        elif what == "resolved":
            firing.discard(rest[0])
            if alert in row.expected and not row.fixed:
                row.false_resolved.append(alert)
        elif rest[0] not in firing:
            firing.add(rest[0])
            row.pages.append((alert, rest[0].split()[0], float(at) - row.began))
    return rows


def table(log):
    failures, rows = [], read_rows(log)
    print(f"{'fault or operation':58} pages  false resolved  alert")
    for row in rows:
        pages = ", ".join(f"{alert.rstrip('/')} ({severity}) after {seconds:.0f} s" for alert, severity, seconds in row.pages)
        print(f"{row.title:58} {len(row.pages):5}  {len(row.false_resolved):14}  {pages}".rstrip())
        if row.paged() != row.expected or row.false_resolved:
            failures.append(f"{row.title}: expected {row.expected}, got {row.paged()}, resolved too early: {row.false_resolved}")
    return "\n".join(failures)


if __name__ == "__main__":
    sys.exit({"listen": listen, "table": table}[sys.argv[1]](sys.argv[2]) or None)
