"""Stands in for Entra ID, and exchanges the token of a pod for one that Azurite accepts: entra.py PORT TOKEN."""

import base64
import json
import sys
import time
from http.server import BaseHTTPRequestHandler, HTTPServer
from urllib.parse import parse_qsl

PORT, POD_TOKEN = sys.argv[1:]
EXPECTED = {
    "grant_type": "client_credentials",
    "client_id": "highwater",
    "client_assertion_type": "urn:ietf:params:oauth:client-assertion-type:jwt-bearer",
    "client_assertion": POD_TOKEN,
    "scope": "https://storage.azure.com/.default",
}


def access_token() -> str:
    """Azurite checks the claims, and not the signature."""
    now = int(time.time())
    claims = {"iss": "https://sts.windows.net/shop/", "aud": "https://storage.azure.com", "iat": now, "nbf": now - 60, "exp": now + 3600}
    parts = [{"alg": "RS256", "typ": "JWT"}, claims, "unsigned"]
    return ".".join(base64.urlsafe_b64encode(json.dumps(part).encode()).decode().rstrip("=") for part in parts)


class TokenEndpoint(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        form = dict(parse_qsl(self.rfile.read(int(self.headers["content-length"])).decode()))
        if self.path == "/shop/oauth2/v2.0/token" and form == EXPECTED:
            self.answer(200, {"token_type": "Bearer", "expires_in": 3600, "access_token": access_token()})
        else:
            self.answer(401, {"error": "invalid_client", "error_description": "AADSTS700213: no federated identity matches"})

    def answer(self, status: int, body: dict[str, object]) -> None:
        self.send_response(status)
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())


HTTPServer(("127.0.0.1", int(PORT)), TokenEndpoint).serve_forever()
