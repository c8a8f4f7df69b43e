"""A real Chromium without a window, driven over its debugging pipe."""

import base64
import contextlib
import fcntl
import json
import os
import select
import shutil
import subprocess
import tempfile
import time

PROGRAMS = ("chromium", "chromium-browser", "google-chrome")
PATIENCE = 60


class Browser:
    """One page in a new browser with a temporary profile."""

    def __init__(self, width=1400, height=1000, *flags):
        program = next(found for found in map(shutil.which, PROGRAMS) if found)
        self._profile = tempfile.mkdtemp(prefix="browser-")
        low_commands, self._out = os.pipe()
        self._in, low_answers = os.pipe()
        # Out of the way of those that the browser wants.
        commands, answers = (fcntl.fcntl(one, fcntl.F_DUPFD, 20) for one in (low_commands, low_answers))
        self._process = subprocess.Popen(
            # It reads commands from descriptor 3, and writes to 4.
            ["bash", "-c", f'exec "$@" 3<&{commands} 4>&{answers}', "bash", program, "--headless", "--no-sandbox",
             "--disable-gpu", "--disable-dev-shm-usage", "--no-first-run", "--disable-background-networking",
             "--disable-component-update", "--remote-debugging-pipe", f"--user-data-dir={self._profile}",
             f"--window-size={width},{height}", *flags],
            pass_fds=(commands, answers), stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL)
        for one in (commands, answers, low_commands, low_answers):
            os.close(one)
        self._buffer = b""
        self._number = 0
        self._session = None
        self.complaints = []
        target = self._call("Target.createTarget", url="about:blank")["targetId"]
        self._session = self._call("Target.attachToTarget", targetId=target, flatten=True)["sessionId"]
        for domain in ("Page", "Runtime", "Log"):
            self._call(domain + ".enable")
        self._call("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=1,
                   mobile=width < 600)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        with contextlib.suppress(Exception):
            self._call("Browser.close", of_browser=True)
        os.close(self._out)
        os.close(self._in)
        try:
            self._process.wait(PATIENCE)
        except subprocess.TimeoutExpired:
            self._process.kill()
            self._process.wait()
        shutil.rmtree(self._profile, ignore_errors=True)

    def open(self, url):
        self._call("Page.navigate", url=url)

    def run(self, script):
        """The value of a script, which may be a promise."""
        answer = self._call("Runtime.evaluate", expression=script, awaitPromise=True, returnByValue=True)
        assert "exceptionDetails" not in answer, answer
        return answer["result"].get("value")

    def text(self):
        return self.run("document.body.innerText")

    def wait_for(self, script, what, patience=PATIENCE):
        """Waits until a script's value is true."""
        end = time.monotonic() + patience
        while not self.run(script):
            assert time.monotonic() < end, f"{what} did not come; the page shows:\n{self.text()}\n{self.complaints}"
            time.sleep(0.05)

    def type(self, text):
        self._call("Input.insertText", text=text)

    def press(self, key, code, number, **more):
        for kind in ("rawKeyDown", "char", "keyUp"):
            if kind != "char" or key == "Enter":
                self._call("Input.dispatchKeyEvent", type=kind, key=key, code=code, windowsVirtualKeyCode=number,
                           text="\r" if kind == "char" else "", **more)

    def spot(self, element):
        """The middle of the element that a script finds, after scrolling it into sight."""
        return self.run(f"""{{ const one = {element}; one.scrollIntoView({{block: 'nearest'}});
            const box = one.getBoundingClientRect(); ({{x: box.x + box.width / 2, y: box.y + box.height / 2}}) }}""")

    def click(self, spot, held=lambda: None):
        """With the mouse. `held` runs while its button is down."""
        self._call("Input.dispatchMouseEvent", type="mousePressed", button="left", clickCount=1, **spot)
        held()
        self._call("Input.dispatchMouseEvent", type="mouseReleased", button="left", clickCount=1, **spot)

    def reload(self):
        self.run("window.isOld = true")
        self._call("Page.reload")
        self.wait_for("!window.isOld && !!document.querySelector('main h2')", "the new page")

    def forget_cookies(self):
        self._call("Network.clearBrowserCookies")

    def dark(self):
        self._call("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": "dark"}])

    def picture(self, file):
        file.write_bytes(base64.b64decode(self._call("Page.captureScreenshot", captureBeyondViewport=True)["data"]))

    def _call(self, method, of_browser=False, **parameters):
        self._number += 1
        message = {"id": self._number, "method": method, "params": parameters}
        if self._session and not of_browser:
            message["sessionId"] = self._session
        os.write(self._out, json.dumps(message).encode() + b"\0")
        end = time.monotonic() + PATIENCE
        while True:
            answer = self._receive(end)
            if answer.get("id") == self._number:
                assert "error" not in answer, answer
                return answer["result"]
            # What the page complains about: scripts that fail, and what its policy keeps out.
            if answer.get("method") == "Runtime.exceptionThrown":
                self.complaints.append(answer["params"])
            elif answer.get("method") == "Log.entryAdded" and answer["params"]["entry"]["level"] == "error":
                self.complaints.append(answer["params"]["entry"])

    def _receive(self, end):
        while b"\0" not in self._buffer:
            ready, _, _ = select.select([self._in], [], [], max(0, end - time.monotonic()))
            assert ready, "the browser does not answer"
            chunk = os.read(self._in, 1 << 16)
            assert chunk, "the browser has ended"
            self._buffer += chunk
        message, self._buffer = self._buffer.split(b"\0", 1)
        return json.loads(message)
