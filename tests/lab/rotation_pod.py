"""A pod's client of the API, which reads ca.crt only at its start, and its token for each request.

It prints one line for each attempt, in the format of secrets_client.py.
"""
import http.client
import os
import pathlib
import ssl
import time

ACCOUNT = pathlib.Path("/var/run/secrets/kubernetes.io/serviceaccount")

context = ssl.create_default_context(cafile=ACCOUNT / "ca.crt")
while True:
    connection = http.client.HTTPSConnection(os.environ["KUBERNETES_SERVICE_HOST"], timeout=3, context=context)
    try:
        connection.request("GET", "/api", headers={"Authorization": "Bearer " + (ACCOUNT / "token").read_text()})
        reply = connection.getresponse()
        text = reply.read().decode(errors="replace").strip()
        outcome = "ok" if reply.status == 200 else f"error {reply.status} {text}"
        if reply.getheader("Retry-After") and "shutting down" in text:  # client libraries repeat the request
            outcome = f"reconnect {text}"
    except (OSError, http.client.HTTPException) as error:
        outcome = f"reconnect {error}"
    connection.close()
    print(time.monotonic_ns(), outcome, flush=True)
    time.sleep(0.25)
