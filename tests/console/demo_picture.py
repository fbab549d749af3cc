"""Takes the README's picture of `trinamo dev --demo`, after a crash of the leader and a split.

Run `PYTHONPATH=tests python -m console.demo_picture`, and then pngquant as in `screenshots.py`.
"""

from console.browser import browsing
from console.screenshots import take
from demo.running import demo, read_until


def main() -> None:
    with demo() as (server, (_, console, _)), browsing() as browser, browser.narrowed(1280, 830):
        browser.open(console)
        server.change("split", table="trades")
        browser.click("Crash")
        browser.wait_for("2 of 3 nodes")
        read_until(server.process, "360 trades acknowledged")
        take(browser, "demo")


if __name__ == "__main__":
    main()
