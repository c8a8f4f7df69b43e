"""A program on a pseudo-terminal, as a person at a keyboard runs it."""

import fcntl
import os
import pty
import select
import signal
import struct
import subprocess
import termios
import time

from lab import zkwire


def _take_terminal():
    fcntl.ioctl(0, termios.TIOCSCTTY, 0)
    # A suite that was started in the background passes on that it ignores Ctrl-C.
    signal.signal(signal.SIGINT, signal.SIG_DFL)


class Terminal:
    def __init__(self, command, environment, cwd=None):
        self._keyboard, screen = pty.openpty()
        fcntl.ioctl(screen, termios.TIOCSWINSZ, struct.pack("HHHH", 40, 120, 0, 0))
        self.process = subprocess.Popen(
            command, stdin=screen, stdout=screen, stderr=screen, env=environment | {"TERM": "xterm"}, cwd=cwd,
            start_new_session=True, preexec_fn=_take_terminal)
        os.close(screen)
        self.shown = ""
        self._seen = 0

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
        os.close(self._keyboard)

    def type(self, keys):
        os.write(self._keyboard, keys.encode())

    def expect(self, text, deadline=zkwire.DEADLINE):
        """Waits for a text after the one that was expected last."""
        end = time.monotonic() + deadline
        while text not in self.shown[self._seen:]:
            assert self._read(end), f"{text!r} is not in {self.shown[self._seen:][-2000:]!r}"
        self._seen = self.shown.index(text, self._seen) + len(text)

    def finish(self, deadline=zkwire.DEADLINE):
        """Waits for the program's end, and returns its exit code."""
        end = time.monotonic() + deadline
        while self._read(end):
            pass
        return self.process.wait(zkwire.DEADLINE)

    def _read(self, end):
        if not select.select([self._keyboard], [], [], max(0, end - time.monotonic()))[0]:
            return False
        try:
            more = os.read(self._keyboard, 1 << 16).decode(errors="replace")
        except OSError:  # the program has ended
            return False
        self.shown += more
        # A terminal says where its cursor is.
        self.type("\x1b[1;1R" * more.count("\x1b[6n"))
        return True
