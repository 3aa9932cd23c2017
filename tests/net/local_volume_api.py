#!/usr/bin/env python3
"""A stand-in for an API server whose only object is a claimed PersistentVolume on one node.

usage: local_volume_api.py PORT PAIR NODE    (PAIR.crt and PAIR.key: the serving certificate and its key)
"""
import http.server
import json
import ssl
import sys

PORT, PAIR, NODE = sys.argv[1:]
TERM = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": [NODE]}]}
VOLUME = {"metadata": {"name": "pv"},
          "spec": {"claimRef": {"namespace": "default", "name": "data"},
                   "nodeAffinity": {"required": {"nodeSelectorTerms": [TERM]}}}}
LISTS = {"/api/v1/persistentvolumes": [VOLUME], "/api/v1/nodes": []}


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        items = LISTS.get(self.path.partition("?")[0])
        missing = {"kind": "Status", "reason": "NotFound"}
        body = json.dumps(missing if items is None else {"metadata": {}, "items": items}).encode()
        self.send_response(404 if items is None else 200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain(f"{PAIR}.crt", f"{PAIR}.key")
server = http.server.ThreadingHTTPServer(("127.0.0.1", int(PORT)), Handler)
server.socket = context.wrap_socket(server.socket, server_side=True)
server.serve_forever()
