"""HTTP requests to the nodes of a cluster. If one fails, the next is used."""

from __future__ import annotations

import copy
import http.client
import ipaddress
import itertools
import json
import os
import random
import ssl
import threading
import time
import urllib.error
import urllib.parse
import urllib.request
import uuid
from typing import IO, Any, Callable, Iterator, Mapping, TypeVar

from .errors import Error, InvalidError, RefusedError, UnavailableError, error_of

T = TypeVar("T")

SERVER = "http://127.0.0.1:8080"
RETRY_FOR = 30.0  # seconds without success until a request is given up
PAUSE_MIN, PAUSE_MAX = 0.1, 5.0  # seconds between attempts
TIMEOUT = 60.0  # seconds without a byte from the node


class Interrupted(Exception):
    """The caller has stopped waiting."""


def addresses(text: str) -> list[str]:
    """Reads one address or several, separated by commas."""
    found: list[str] = []
    for part in text.split(","):
        part = part.strip()
        if not part:
            continue
        base = part if "://" in part else "http://" + part
        try:
            url = urllib.parse.urlsplit(base)
            valid = url.scheme in ("http", "https") and bool(url.hostname) and url.port != 0
        except ValueError:
            valid = False
        if not valid:
            raise _no_server(part)
        base = base.rstrip("/")
        if base.endswith("/v1"):  # as OpenAI's clients need it
            base = base[:-3].rstrip("/")
        if base not in found:
            found.append(base)
    if not found:
        raise _no_server(text)
    return found


def _no_server(text: str) -> InvalidError:
    return InvalidError(f"{text!r} is not a server address",
                        "use the form http://127.0.0.1:8080; separate several nodes of a cluster with commas")


def api_key(given: str | None, env: Mapping[str, str]) -> str:
    """Returns the given key, the one in AUTOGLM_API_KEY, or that of the file AUTOGLM_API_KEY_FILE; "" for none."""
    key = env.get("AUTOGLM_API_KEY", "") if given is None else given
    path = env.get("AUTOGLM_API_KEY_FILE", "")
    if given is None and not key and path:
        try:
            with open(path, encoding="utf-8-sig") as f:
                key = f.read()
        except (OSError, UnicodeError) as e:
            raise InvalidError(f"AUTOGLM_API_KEY_FILE: {e}", "name a readable file with an API key") from e
    key = key.strip()
    if any(not "!" <= c <= "~" for c in key):
        raise InvalidError("the API key contains spaces, line breaks or other invalid characters",
                           "use the key from autoglm init or autoglm key")
    return key


class _NoRedirect(urllib.request.HTTPRedirectHandler):
    """Follows no redirect: a node sends none, and another server would get the API key."""

    def redirect_request(self, *args: Any, **named: Any) -> None:
        return None


def _local(base: str) -> bool:
    host = urllib.parse.urlsplit(base).hostname or ""
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host == "localhost" or host.endswith(".localhost")


class Nodes:
    """Sends requests to one of the nodes until it fails. It is safe for several threads."""

    def __init__(self, bases: list[str], key: str, ca_file: str | None) -> None:
        self.bases = bases
        self._key = key
        self._now = [0]  # number of the node that is asked; shared with copies
        self._reached = threading.Event()  # a node answered once
        self._stop = threading.Event()
        tls = None
        if any(base.startswith("https:") for base in bases):
            try:
                tls = ssl.create_default_context(cafile=ca_file or None)
            except (OSError, ssl.SSLError) as e:
                raise InvalidError(f"the file {ca_file} with certificate authorities cannot be used: {e}",
                                   "name the file ca.crt from the folder of autoglm init") from e
        handlers = [_NoRedirect(), urllib.request.HTTPSHandler(context=tls)]
        self._proxied = urllib.request.build_opener(*handlers)
        self._direct = urllib.request.build_opener(*handlers, urllib.request.ProxyHandler({}))

    def until(self, stop: threading.Event) -> Nodes:
        """Returns the same nodes, whose requests end with Interrupted soon after stop is set."""
        other = copy.copy(self)
        other._stop = stop
        return other

    def wait(self, seconds: float) -> None:
        if self._stop.wait(seconds):
            raise Interrupted

    def call(self, method: str, path: str, body: Any = None, *, key: str = "", wait: float = 0) -> Any:
        """Returns the JSON of a response. key is an idempotency key, wait the seconds that the node may wait."""
        headers = {"Idempotency-Key": key} if key else {}
        data = None
        if body is not None:
            headers["Content-Type"] = "application/json"
            data = json.dumps(body).encode()

        def once(base: str) -> Any:
            with self._open(base, method, path, data, headers, TIMEOUT + wait) as response:
                return None if response.status == 204 else json.load(response)
        return self._repeat(once)

    def read(self, path: str) -> bytes:
        """Returns the whole response to a GET."""
        def once(base: str) -> bytes:
            with self._open(base, "GET", path, None, {}, TIMEOUT) as response:
                return bytes(response.read())
        return self._repeat(once)

    def upload(self, filename: str, content: IO[bytes], key: str) -> Any:
        """Uploads a file for a batch. key is an idempotency key."""
        boundary = uuid.uuid4().hex
        head = (f'--{boundary}\r\nContent-Disposition: form-data; name="purpose"\r\n\r\nbatch\r\n'
                f'--{boundary}\r\nContent-Disposition: form-data; name="file"; '
                f"filename*=UTF-8''{urllib.parse.quote(filename, errors='replace')}\r\n\r\n").encode()
        tail = f"\r\n--{boundary}--\r\n".encode()
        headers = {"Content-Type": "multipart/form-data; boundary=" + boundary, "Idempotency-Key": key,
                   "Content-Length": str(len(head) + content.seek(0, os.SEEK_END) + len(tail))}

        def once(base: str) -> Any:
            content.seek(0)
            form = itertools.chain([head], self._chunks(content), [tail])
            with self._open(base, "POST", "/v1/files", form, headers, 10 * TIMEOUT) as response:
                return json.load(response)
        return self._repeat(once)

    def post(self, path: str, data: bytes, media_type: str) -> Any:
        """Returns the JSON of the response to a request that is safe to repeat, and that may take long."""
        def once(base: str) -> Any:
            with self._open(base, "POST", path, data, {"Content-Type": media_type}, 30 * TIMEOUT) as response:
                return json.load(response)
        return self._repeat(once)

    def download(self, path: str, body: Any, out: IO[bytes]) -> None:
        """Writes the whole response to a POST into a file, and rewinds the file."""
        def once(base: str) -> None:
            out.seek(0)
            out.truncate()
            headers = {"Content-Type": "application/json"}
            with self._open(base, "POST", path, json.dumps(body).encode(), headers, 10 * TIMEOUT) as response:
                for chunk in self._chunks(response):
                    out.write(chunk)
        self._repeat(once)
        out.seek(0)

    def _chunks(self, source: IO[bytes]) -> Iterator[bytes]:
        while chunk := source.read(1 << 20):
            self.wait(0)
            yield chunk

    def _open(self, base: str, method: str, path: str, data: Any, headers: Mapping[str, str], timeout: float) -> Any:
        request = urllib.request.Request(base + path, data, {"User-Agent": "autoglm-python", **headers}, method=method)
        if self._key:
            request.add_unredirected_header("Authorization", "Bearer " + self._key)
        opener = self._direct if _local(base) else self._proxied
        response = opener.open(request, timeout=timeout)
        self._reached.set()
        return response

    def _repeat(self, once: Callable[[str], T]) -> T:
        """Calls once with a node until it succeeds, fails for good, or has failed for RETRY_FOR seconds."""
        end = time.monotonic() + RETRY_FOR
        pause, tried = PAUSE_MIN, 0
        said: Error | None = None  # by a node: tells more than that another one is away
        while True:
            now = self._now[0]
            base = self.bases[now % len(self.bases)]
            if self._stop.is_set():
                raise Interrupted
            try:
                return once(base)
            except (OSError, http.client.HTTPException, ValueError) as e:
                error = _failure(base, e)
            if not isinstance(error, UnavailableError) or error.kind == "no_space":
                raise error
            if error.status:
                said = error
                self._reached.set()
            if self._now[0] == now:
                self._now[0] = now + 1
            tried += 1
            if tried % len(self.bases):
                continue
            delay = max(error.retry_after, pause * random.uniform(0.5, 1))
            if not self._reached.is_set() or time.monotonic() + delay > end:  # most likely, no node runs there
                raise said or error
            pause = min(2 * pause, PAUSE_MAX)
            self.wait(delay)


def _failure(base: str, e: Exception) -> Error:
    if isinstance(e, urllib.error.HTTPError):
        with e:
            if e.code < 400:
                return RefusedError(f"{base} redirects to {e.headers.get('Location')}", "use the address of the node",
                                    kind="refused", status=e.code)
            after = e.headers.get("Retry-After") or ""
            try:
                body = e.read(1 << 20)
            except (OSError, http.client.HTTPException):
                body = b""
            return error_of(e.code, body, float(after) if after.isdigit() else 0)
    if isinstance(e, ValueError):
        return Error(f"the response of {base} is not JSON: {e}", "check that this is the address of a node")
    reason = e.reason if isinstance(e, urllib.error.URLError) else e
    if isinstance(reason, ssl.SSLCertVerificationError):
        return RefusedError(f"{base}: {reason.verify_message}", "use ca_file or AUTOGLM_CA_FILE with the file ca.crt "
                            "that autoglm init created", kind="refused")
    remedy = ""
    if isinstance(reason, ConnectionRefusedError):
        remedy = "no node is running at this address: start one with: autoglm serve"
    elif isinstance(reason, ssl.SSLError):
        remedy = "if the server does not use TLS, start its address with http://"
    return UnavailableError(f"{base} cannot be reached: {reason}", remedy, kind="unavailable")


def from_environment(url: str | None, key: str | None, ca_file: str | os.PathLike[str] | None) -> Nodes:
    """Returns the nodes that the arguments name, or else the environment variables of the autoglm command."""
    env = os.environ
    return Nodes(addresses(url or env.get("AUTOGLM_SERVER") or SERVER), api_key(key, env),
                 os.path.expanduser(ca_file or env.get("AUTOGLM_CA_FILE") or ""))
