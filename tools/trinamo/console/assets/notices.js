// Notices in the corner of the page: results, errors, and the progress of long work.

import { count, h } from "./dom.js";

const NOTICE_MS = 5000;
const NOTICES_MAX = 6; // beside those of work in progress
const INTERRUPTED = "trinamo-interrupted";
const notices = document.getElementById("notices");

// An "error" or a "caution" stays until it is dismissed. `action` is [label, function]. Returns the element.
export function notice(text, kind = "info", action = undefined) {
  const [label, act] = action ?? [];
  const onclick = () => {
    note.remove();
    act();
  };
  const note = h(
    "p.notice",
    { class: kind },
    h("span", text),
    action && h("button.action", { type: "button", onclick }, label),
    h("button.plain", { type: "button", "aria-label": "Dismiss", onclick: () => note.remove() }, "×"),
  );
  notices.append(note);
  for (const old of [...notices.querySelectorAll(".notice:not(.work)")].slice(0, -NOTICES_MAX)) old.remove();
  if (kind === "info") setTimeout(() => note.remove(), NOTICE_MS);
  return note;
}

// Performs an action that a click has started, and shows its error.
export async function attempt(action) {
  try {
    await action();
  } catch (error) {
    notice(error.message, "error");
  }
}

// A modal dialog hides and disables all that is outside it, so the notices move into the top one.
export const raiseNotices = () => ([...document.querySelectorAll("dialog[open]")].at(-1) ?? document.body).append(notices);

// Shows that work is under way which cannot be stopped, until its promise ends.
export function whileWorking(text, promise) {
  const note = h("p.notice.work", h("span", text, h("progress", { "aria-label": text })));
  notices.append(note);
  return promise.finally(() => note.remove());
}

// Shows the progress of `work(advance)` on every page, with a button that stops its writer. `doing` names the work, such as
// "Deleting the items of orders". `total` may be an estimate or undefined. Returns the number of items, and so does any error.
export async function withProgress(writer, doing, total, work) {
  let done = 0;
  const [text, bar] = [h("span"), h("progress", { "aria-label": doing })];
  const advance = (items) => {
    done += items;
    const isKnown = total >= Math.max(done, 1);
    text.textContent = `${doing}: ${isKnown ? `${done.toLocaleString("en")} of ${count(total, "item")}` : count(done, "item")}`;
    if (isKnown) Object.assign(bar, { max: total, value: done });
    else bar.removeAttribute("value");
  };
  advance(0);
  const stop = h("button.action", { type: "button", onclick: () => writer.stop() }, "Stop");
  const note = h("p.notice.work", { "aria-live": "off" }, h("span", text, bar), stop);
  notices.append(note);
  const ending = () => `${doing} ended early, after ${count(done, "item")}.`;
  const onpagehide = () => {
    const text = `${ending()} The page was reloaded or left, and the last batch may have been written too.`;
    sessionStorage.setItem(INTERRUPTED, JSON.stringify([...interrupted(), text]));
  };
  addEventListener("pagehide", onpagehide);
  try {
    await work(advance);
    return done;
  } catch (error) {
    throw new Error(`${ending()} ${error.message}`);
  } finally {
    removeEventListener("pagehide", onpagehide);
    note.remove();
  }
}

const interrupted = () => JSON.parse(sessionStorage.getItem(INTERRUPTED) ?? "[]");

export function reportInterruptedWork() {
  for (const text of interrupted()) notice(text, "error");
  sessionStorage.removeItem(INTERRUPTED);
}
