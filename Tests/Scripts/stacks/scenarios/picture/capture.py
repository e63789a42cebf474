#!/usr/bin/env python3
"""Waits until the page counts one problem, and saves a picture of it.

usage: capture.py URL PROFILE_FOLDER FILE
"""

import base64
import contextlib
import pathlib
import sys

sys.dont_write_bytecode = True
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[5] / "fixtures/docker"))

from managers import until
from page import Browser

IS_COUNTED = "document.querySelector('#verdict > strong.bad').textContent.startsWith('1 problem')"

url, profile, file = sys.argv[1:]
with contextlib.closing(Browser(url, profile)) as browser:
    browser.ask("Emulation.setDeviceMetricsOverride", width=1100, height=900, deviceScaleFactor=1, mobile=False)
    browser.ask("Emulation.setScrollbarsHidden", hidden=True)
    until(
        lambda: browser.ask("Runtime.evaluate", expression=IS_COUNTED).get("result", {}).get("value"),
        "the page does not count one problem",
    )
    pathlib.Path(file).write_bytes(base64.b64decode(browser.ask("Page.captureScreenshot")["data"]))
