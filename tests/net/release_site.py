#!/usr/bin/env python3
"""A local stand-in for the release sites, the registries, their mirrors and an HTTPS proxy.

usage: release_site.py DIR PORT

DIR/www/HOST/PATH are the files, and DIR/registry is a directory of registry.py. A plain request is one to a mirror, with HOST as the
first part of its path. A CONNECT is not forwarded: the server answers as that host, with DIR/site.crt. Each request is appended to
DIR/requests as "HOST PATH RANGE". The word in DIR/fault makes the mirrors misbehave, or registry.k8s.io restrict access.
"""
import base64
import http.server
import re
import ssl
import sys
from pathlib import Path

TOP = Path(sys.argv[1])
TLS = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
TLS.load_cert_chain(TOP / "site.crt", TOP / "site.key")
ORIGINS = {"dl.k8s.io", "github.com", "registry.k8s.io", "ghcr.io"}
CN = {"k8s.m.daocloud.io": "registry.k8s.io", "ghcr.m.daocloud.io": "ghcr.io"}
LOGIN = "Basic " + base64.b64encode(b"robot:example").decode()


def content(host, path):
    if not path.startswith("/v2/"):
        file = TOP / "www" / (host + path if host in ORIGINS else path[1:])
    else:
        name, kind, reference = re.fullmatch(r"/v2/(.*)/(manifests|blobs)/(.*)", path).groups()
        origin = CN.get(host, host)
        tag = TOP / "registry/tags" / (f"{origin}/{name}" if origin in ORIGINS else name) / reference
        file = TOP / "registry/blobs" / (tag.read_text() if tag.is_file() else reference)
    return file.read_bytes() if file.is_file() else None


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def answer(self, status, data=b"", cut=None, **headers):
        self.send_response(status)
        for name, value in {"Content_Length": len(data), **headers}.items():
            self.send_header(name.replace("_", "-"), value)
        self.end_headers()
        self.wfile.write(data[:cut])
        if cut is not None and (TOP / "fault").read_text().strip() == "stalls":
            self.rfile.read()
        self.close_connection = cut is not None

    def do_CONNECT(self):
        if (TOP / "fault").read_text().strip() == "no-origin" and self.path.split(":")[0] in ORIGINS:
            return self.answer(403)
        self.send_response(200)
        self.end_headers()
        if (TOP / "fault").read_text().strip() == "handshake":
            (TOP / "fault").write_text("")
            self.close_connection = True
            return
        self.request = TLS.wrap_socket(self.connection, server_side=True)
        self.setup()
        self.close_connection = False

    def restriction(self, host):
        """Returns the status and headers with which a restricted registry.k8s.io, or the target of its redirects, refuses a request."""
        mode, given = (TOP / "fault").read_text().strip(), self.headers.get("Authorization")
        if host != "registry.k8s.io":
            if given == LOGIN:
                return 400, {}
            if mode != "redirect" or host != "k8s.m.daocloud.io":
                return None
        elif mode == "forbidden":
            return 403, {}
        elif mode in ("basic", "redirect") and given != LOGIN:
            return 401, {"WWW_Authenticate": 'Basic realm="site"'}
        elif mode == "redirect":
            return 307, {"Location": "https://k8s.m.daocloud.io" + self.path}
        elif mode == "public" and given not in (None, LOGIN, "Bearer anonymous"):
            with open(TOP / "rejected", "a") as log:
                print(self.path, file=log)
            return 401, {}
        elif mode not in ("token", "public"):
            return None
        if self.path.startswith("/token?scope=repository:"):
            return (401, {}) if mode == "token" and given != LOGIN else None
        return None if given == "Bearer anonymous" else (401, {"WWW_Authenticate": f'Bearer realm="https://{host}/token"'})

    def do_GET(self):
        host, wanted = self.headers["Host"], self.headers.get("Range", "")
        fault = "" if host in ORIGINS else (TOP / "fault").read_text().strip()
        with open(TOP / "requests", "a") as log:
            print(host, self.path, wanted, file=log)
        if refusal := self.restriction(host):
            return self.answer(refusal[0], **refusal[1])
        if self.path.startswith("/token"):
            return self.answer(200, b'{"token": "anonymous"}')
        if host == "ghcr.io" and self.headers.get("Authorization") != "Bearer anonymous":
            return self.answer(401, WWW_Authenticate='Bearer realm="https://ghcr.io/token",service="ghcr.io",scope="repository:x:pull"')
        data = content(host, self.path)
        if data is None:
            return self.answer(404, b"<html>not found</html>")
        if fault == "html":
            return self.answer(200, b"\n<!DOCTYPE html><title>Log in</title>")
        if fault == "other" or (fault == "other-layers" and "/blobs/" in self.path):
            return self.answer(200, data[:-1] + bytes([data[-1] ^ 1]))
        start = int(wanted[6:-1]) if wanted and fault != "no-range" else 0
        if fault == "dies" and start:
            return self.answer(403)
        headers = {"Content_Range": f"bytes {start}-{len(data) - 1}/{len(data)}"} if start else {}
        cut = 4000 if fault in ("cut", "dies", "stalls") and not start and self.path.endswith("/kubelet") else None
        self.answer(206 if start else 200, data[start:], cut, **headers)

    def log_message(self, *args):
        pass


http.server.ThreadingHTTPServer(("127.0.0.1", int(sys.argv[2])), Handler).serve_forever()
