from __future__ import annotations

import http.server
import json
import os
import pathlib
import tempfile
import threading
import unittest
from typing import ClassVar

from autoglm import errors
from autoglm.nodes import Nodes, addresses, api_key


class Busy(http.server.BaseHTTPRequestHandler):
    """A node that has not started completely, and one that answers with the request's key."""

    status: ClassVar[int] = 503

    def do_GET(self) -> None:
        body = {"kind": "unavailable", "detail": "starting"} if self.status == 503 else self.headers["Authorization"]
        text = json.dumps(body).encode()
        self.send_response(self.status)
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    def log_message(self, *_: object) -> None:
        pass


class Ready(Busy):
    status = 200


class NodesTest(unittest.TestCase):
    def serve(self, handler: type[Busy]) -> str:
        server = http.server.HTTPServer(("127.0.0.1", 0), handler)
        thread = threading.Thread(target=server.serve_forever, args=(0.01,))
        thread.start()
        self.addCleanup(server.server_close)
        self.addCleanup(thread.join)
        self.addCleanup(server.shutdown)
        return f"http://127.0.0.1:{server.server_port}"

    def test_the_next_node_is_used(self) -> None:
        nodes = Nodes([self.serve(Busy), self.serve(Ready)], "ag_x", None)
        self.assertEqual(nodes.call("GET", "/"), "Bearer ag_x")

    def test_addresses(self) -> None:
        self.assertEqual(addresses("a:1, https://b/v1/,,http://a:1/"), ["http://a:1", "https://b"])
        for text in ("", ",", "ftp://x", "http://", "http://a:x"):
            with self.assertRaises(errors.InvalidError, msg=text):
                addresses(text)

    def test_api_key(self) -> None:
        with tempfile.TemporaryDirectory() as folder:
            path = os.path.join(folder, "key")
            pathlib.Path(path).write_text("ag_file\n", encoding="utf-8")
            self.assertEqual(api_key(None, {"AUTOGLM_API_KEY_FILE": path}), "ag_file")
            self.assertEqual(api_key(None, {"AUTOGLM_API_KEY_FILE": path, "AUTOGLM_API_KEY": "ag_env"}), "ag_env")
            self.assertEqual(api_key("ag_given", {"AUTOGLM_API_KEY": "ag_env"}), "ag_given")
            mistakes: list[tuple[str | None, dict[str, str]]] = [("a b", {}), (None, {"AUTOGLM_API_KEY_FILE": folder})]
            for key, env in mistakes:
                with self.assertRaises(errors.InvalidError):
                    api_key(key, env)

    def test_errors(self) -> None:
        e = errors.error_of(409, b'{"kind":"conflict","detail":"exists","remedy":"use another id","key":"a"}')
        self.assertIsInstance(e, errors.ConflictError)
        self.assertEqual((str(e), e.remedy, e.key), ("exists (use another id)", "use another id", "a"))
        e = errors.error_of(404, b'{"error":{"message":"no such file","param":"id"}}')
        self.assertIsInstance(e, errors.NotFoundError)
        self.assertEqual((str(e), e.key), ("no such file", "id"))
        e = errors.error_of(400, json.dumps({"error": {"message": 'No column "Dr. No". Use {Dr}.'}}).encode())
        self.assertEqual((e.message, e.remedy), ('No column "Dr. No"', "use {Dr}"))
        self.assertIsInstance(errors.error_of(502, b"<html>"), errors.UnavailableError)
        e = errors.error_of(400, b"Client sent an HTTP request to an HTTPS server.\n")
        self.assertEqual(e.remedy, "start its address with https://")
