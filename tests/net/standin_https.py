#!/usr/bin/env python3
"""An HTTPS service to be checked: answers every GET, 500 while the file DIR/sick exists, late while DIR/slow
has a number of seconds. DIR/overloaded has the seconds that it needs for each connection, one after the other.
DIR/kms has "+" or "-", the result of a KMS check in /readyz. DIR/etcd has the seconds that a request for an object takes.
The server uses IPv6 if DIR/ipv6 exists.

usage: standin_https.py PORT DIR [MIB]    (DIR/server.pem: certificate and key; MIB: memory it holds)
"""
import http.server
import os
import socket
import socketserver
import ssl
import sys
import time

PORT, DIR = int(sys.argv[1]), sys.argv[2]
MEMORY = bytearray((int(sys.argv[3]) if len(sys.argv) > 3 else 0) << 20)
for page in range(0, len(MEMORY), 4096):
    MEMORY[page] = 1


def delay(name):
    try:
        with open(f"{DIR}/{name}") as file:
            time.sleep(float(file.read()))
    except (FileNotFoundError, ValueError):
        pass


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        delay("slow")
        if self.path.startswith("/apis/"):
            delay("etcd")
        body = b"ok\n"
        if self.path.startswith("/readyz") and os.path.exists(DIR + "/kms"):
            with open(DIR + "/kms", "rb") as file:
                body = b"[%s]kms-providers\n" % (b"+" if "exclude=kms-providers" in self.path else file.read(1))
        self.send_response(500 if os.path.exists(DIR + "/sick") or b"[-]" in body else 200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *args):
        pass


class Server(socketserver.ThreadingMixIn, http.server.HTTPServer):
    address_family = socket.AF_INET6 if os.path.exists(DIR + "/ipv6") else socket.AF_INET
    daemon_threads = True
    request_queue_size = 256
    allow_reuse_address = True

    def get_request(self):
        sock, address = self.socket.accept()
        delay("overloaded")
        return CONTEXT.wrap_socket(sock, server_side=True, do_handshake_on_connect=False), address

    def handle_error(self, request, client_address):
        pass


CONTEXT = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
CONTEXT.load_cert_chain(DIR + "/server.pem")
Server(("", PORT), Handler).serve_forever()
