"""A real browser for tests, over its DevTools protocol."""

import base64
import json
import re
import subprocess
import time
from contextlib import ExitStack
from itertools import count
from pathlib import Path
from shutil import which
from typing import Any, Self

from websockets.sync.client import connect

from tests.waiting import TIMEOUT_S

CHROMIUM = which("chromium")
OPTIONS = (
    *("--headless=new", "--no-sandbox", "--disable-gpu", "--hide-scrollbars", "--no-first-run", "--no-startup-window"),
    *("--remote-debugging-port=0", "--disable-extensions"),
    *("--disable-background-networking", "--disable-component-update", "--disable-sync", "--no-proxy-server"),
    "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",  # blocks requests to other hosts
)


class Browser:
    """A browser with one page, whose profile is in `folder`."""

    def __init__(self, folder: Path) -> None:
        assert CHROMIUM is not None
        command = [CHROMIUM, *OPTIONS, f"--user-data-dir={folder}"]
        self._stack = ExitStack()
        self._process = subprocess.Popen(command, stderr=subprocess.PIPE, text=True)
        self._command_ids = count(1)
        self._session: dict[str, str] = {}
        self.problems: list[str] = []
        """Exceptions and console errors of the page."""

    def __enter__(self) -> Self:
        assert self._process.stderr is not None
        matches = (re.search(r"ws://127\.0\.0\.1:\S+", line) for line in self._process.stderr)
        self._socket = self._stack.enter_context(connect(next(filter(None, matches))[0], max_size=None, proxy=None))
        self._open_page()
        return self

    def _open_page(self) -> None:
        self._target = self.call("Target.createTarget", url="about:blank")["targetId"]
        session = self.call("Target.attachToTarget", targetId=self._target, flatten=True)["sessionId"]
        self._session, self.problems = {"sessionId": session}, []
        for domain in ("Page", "Runtime", "Log"):
            self.call(f"{domain}.enable")

    def replace_page(self) -> None:
        """Replace the page with a blank one, which has its own session storage and the default screen size."""
        previous, self._session = self._target, {}
        self.call("Target.closeTarget", targetId=previous)
        self._open_page()

    def __exit__(self, *_: object) -> None:
        self._stack.close()
        self._process.terminate()
        self._process.wait(TIMEOUT_S)

    def call(self, method: str, **parameters: Any) -> dict[str, Any]:
        """Send a DevTools command and return its result."""
        command_id = next(self._command_ids)
        self._socket.send(json.dumps({"id": command_id, "method": method, "params": parameters, **self._session}))
        while (message := json.loads(self._socket.recv(TIMEOUT_S))).get("id") != command_id:
            self._on_event(message)
        assert "error" not in message, message
        return message["result"]

    def _on_event(self, message: dict[str, Any]) -> None:
        entry = message.get("params", {}).get("entry", {})
        if message["method"] == "Runtime.exceptionThrown":
            self.problems.append(message["params"]["exceptionDetails"]["exception"]["description"])
        elif entry.get("level") == "error" and entry["source"] != "network":
            self.problems.append(entry["text"])

    def open(self, address: str) -> None:
        """Navigate to an address and wait until the page has loaded."""
        self.call("Page.navigate", url=address)
        self.until("document.readyState === 'complete'")

    def run(self, script: str) -> Any:
        """Evaluate an expression in the page."""
        message = self.call("Runtime.evaluate", expression=script, returnByValue=True, awaitPromise=True)
        assert "exceptionDetails" not in message, message["exceptionDetails"]
        return message["result"].get("value")

    def until(self, script: str) -> Any:
        """Wait until an expression is true."""
        deadline = time.monotonic() + TIMEOUT_S
        while not (value := self.run(script)):
            assert time.monotonic() < deadline, f"{script}: not within {TIMEOUT_S:.0f} s; {self.problems}"
            time.sleep(0.05)
        return value

    def click(self, selector: str, count: int = 1) -> None:
        """Click the centre of an element once it is visible. A `count` of 2 is the second click of a double click."""
        element = f"document.querySelector({json.dumps(selector)})"
        self.until(f"{element}?.checkVisibility()")
        self.run(f"{element}.scrollIntoView({{block: 'nearest'}})")
        x, y = self.run(f"(b => [b.x + b.width / 2, b.y + b.height / 2])({element}.getBoundingClientRect())")
        for kind in ("mousePressed", "mouseReleased"):
            self.call("Input.dispatchMouseEvent", type=kind, x=x, y=y, button="left", clickCount=count)

    def write(self, selector: str, text: str) -> None:
        """Replace the text of a field."""
        self.click(selector)
        self.run("document.activeElement.select()")
        self.call("Input.insertText", text=text)

    def press(self, key: str, code: int, text: str = "") -> None:
        """Press a key in the focused element."""
        for kind in ("keyDown", "keyUp"):
            self.call("Input.dispatchKeyEvent", type=kind, key=key, windowsVirtualKeyCode=code, text=text)

    def screenshot(self, path: Path) -> None:
        """Save a screenshot."""
        path.write_bytes(base64.b64decode(self.call("Page.captureScreenshot")["data"]))


def log_in(browser: Browser, port: int, key: str) -> None:
    browser.open(f"http://127.0.0.1:{port}/")
    browser.write("#key", key)
    browser.press("Enter", 13, "\r")
    browser.until("document.querySelector('#instrument').value")
