"""Takes the README's picture: the HTML report of the race that chaos finds in docs/recipes/seats.py, without some rows.

Run `PYTHONPATH=tests python -m console.finding_picture`.
"""

import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from console.browser import browsing
from own_settings import neutral_environment

DOCS = Path(__file__).resolve().parents[2] / "docs"
WIDTH, MARGIN = 940, 12
ONLY_THE_FINDING = """
const finding = document.querySelector(".finding"), page = finding.parentElement;
for (const row of finding.querySelectorAll(".row-in, .row-request, .row-why, .row-repeat, .row-accept")) {
  row.previousElementSibling.remove();
  row.remove();
}
page.replaceChildren(finding);
page.style.padding = `${arguments[0]}px`;
return finding.offsetHeight;
"""


def report_of_recipe(folder: Path) -> Path:
    for name in "seats.py", "test_booking.py":
        shutil.copy(DOCS / "recipes" / name, folder)
    environment = neutral_environment()
    command = [sys.executable, "-m", "pytest", "-q", "--dynamodb-chaos", "--dynamodb-html=report.html"]
    subprocess.run(command, cwd=folder, env=environment | {"AWS_EC2_METADATA_DISABLED": "true"}, check=False)
    return folder / "report.html"


def main() -> None:
    with tempfile.TemporaryDirectory() as folder, browsing() as browser:
        browser.open(report_of_recipe(Path(folder)).as_uri())
        with browser.narrowed(WIDTH, 600):
            height = browser.script(ONLY_THE_FINDING, MARGIN)
        with browser.narrowed(WIDTH, height + 2 * MARGIN):
            (DOCS / "images/finding.png").write_bytes(browser.screenshot())


if __name__ == "__main__":
    main()
