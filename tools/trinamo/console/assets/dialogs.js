// Dialogs: questions and forms. One that writes names its target, and keeps that target even if the page behind it changes.

import { h } from "./dom.js";
import { write } from "./gate.js";
import { placeText, tableBehind } from "./namespace.js";
import { attempt, notice, raiseNotices } from "./notices.js";

// `replicas` are the other Regions of a global table. A change of the whole cluster has `isEverywhere`.
function targetLines({ place, table, replicas = [], isEverywhere }) {
  if (!place || isEverywhere) return [];
  const real = tableBehind(table, place);
  const others = replicas.length > 0 && ` Changes of items also reach ${replicas.join(", ")}.`;
  return [
    h("p.target", table === undefined ? "In " : ["Table ", h("b", table), " in "], h("b", placeText(place)), ".", others),
    real ? h("p.alias-warning", `${table} is an alias. This changes table ${real.name} in ${real.region}.`) : "",
  ];
}

// Opens a dialog. `build(close)` returns its content. Escape closes it, and the focus returns to where it was.
// Then `onclose(reopen)` is called.
export function open(title, build, { side = false, target = {}, onclose } = {}) {
  const dialog = h("dialog", { class: side ? "side" : "", "aria-label": title });
  const close = () => dialog.close();
  const show = () => {
    const before = document.activeElement;
    dialog.onclose = () => {
      raiseNotices();
      dialog.remove();
      before?.focus();
      onclose?.(show);
    };
    document.body.append(dialog);
    dialog.showModal();
    raiseNotices();
  };
  const closeButton = h("button.plain", { type: "button", "aria-label": "Close", onclick: close }, "×");
  dialog.append(h("header", h("h2", title), closeButton), ...targetLines(target), build(close));
  show();
}

// The browser hides a dialog at once, but sends its event `close` later. Text that is put into it meanwhile is never seen.
async function finishClosing(dialog) {
  if (dialog.isConnected && !dialog.open) await new Promise((resolve) => dialog.addEventListener("close", resolve, { once: true }));
}

// Asks before a write to `target`, as gate.js describes it. If the user agrees, `work(writer)` is called.
export function confirm(title, text, verb, target, work) {
  const build = (close) => {
    const onsubmit = (event) => {
      event.preventDefault();
      close();
      attempt(() => write(event, target, work));
    };
    const cancel = h("button", { type: "button", autofocus: true, onclick: close }, "Cancel");
    const paragraphs = [text].flat().map((paragraph) => paragraph && h("p", paragraph));
    return h("form", { onsubmit }, paragraphs, h("footer", cancel, h("button.danger", verb)));
  };
  open(title, build, { target });
}

// Opens a form. `save(submit)` may throw, and its error is shown in the form. To write, it calls `submit(more, work)` before
// its first await. `more` completes the `target` of the dialog, and `work(writer)` is as for the gate.
//
// Cancel stops a save that is under way. Escape lets it finish, and a notice then has its error.
// `extra(close)` returns buttons for the left. While `hasEdits()`, a closed form can be reopened, a save leaves it open, and the
// browser asks before a reload.
export function openForm(title, { target, fields, verb, save, extra = () => [], side, hasEdits = () => false }) {
  let isSaving = false;
  let isFinished = false;
  let stop = () => {};
  let reopen;
  const warn = (event) => hasEdits() && event.preventDefault();
  const offerEdits = () => notice(`${title}: your edits were not saved.`, "caution", reopen);
  const onclose = (show) => {
    removeEventListener("beforeunload", warn);
    const showAgain = () => {
      addEventListener("beforeunload", warn);
      show();
    };
    reopen = ["Reopen", showAgain];
    if (!isSaving && !isFinished && hasEdits()) offerEdits();
  };
  const build = (close) => {
    const problem = h("p.problem", { role: "alert", hidden: true });
    const button = h("button.primary", verb);
    const finish = () => {
      isFinished = true;
      close();
    };
    const onsubmit = async (event) => {
      event.preventDefault();
      if (isSaving) return; // a shortcut submits although the button is disabled
      const submit = (more, work) =>
        write(event, { ...target, ...more, place: target.place }, (writer) => {
          stop = () => writer.stop();
          return work(writer);
        });
      isSaving = button.disabled = problem.hidden = true;
      try {
        await save(submit);
        if (hasEdits()) {
          await finishClosing(problem.closest("dialog"));
          if (!problem.isConnected) offerEdits();
        } else finish();
      } catch (error) {
        await finishClosing(problem.closest("dialog"));
        problem.textContent = error.message;
        problem.hidden = false;
        for (const each of [button, problem]) each.scrollIntoView({ block: "nearest" });
        if (!problem.isConnected) notice(`${title}: ${verb} did not finish. ${error.message}`, "error", hasEdits() ? reopen : undefined);
      }
      isSaving = button.disabled = false;
      if (problem.isConnected && !problem.closest("dialog").contains(document.activeElement)) button.focus();
    };
    const oncancel = () => {
      stop();
      close();
    };
    const cancel = h("button", { type: "button", onclick: oncancel }, "Cancel");
    return h("form", { onsubmit }, fields, problem, h("footer", extra(finish), h("span.space"), cancel, button));
  };
  addEventListener("beforeunload", warn);
  open(title, build, { side, target, onclose });
}
