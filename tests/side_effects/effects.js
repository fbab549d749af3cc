// The effects of cases.toml. The test installs `batcher` as a library.
import assert from "node:assert";
import { execFileSync } from "node:child_process";
import dgram from "node:dgram";
import fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import batcher from "batcher";
import pino from "pino";
import winston from "winston";

const path = (name, ending = ".txt") => join("outside", name + ending);
const loggerWith = (transport) => winston.createLogger({ transports: [transport] });
const { File, Http } = winston.transports;

const preparations = {
  write_to_open_file: (name) => fs.openSync(path(name), "a"),
  write_to_open_log: (name) => fs.createWriteStream(path(name, ".log"), { flags: "a" }),
  log_to_file: (name) => loggerWith(new File({ filename: path(name), options: { flags: "w" } })),
  log_with_rotation: (name) => loggerWith(new File({ filename: path(name), maxsize: 20, maxFiles: 2, tailable: true })),
  log_through_thread: (name) =>
    pino({ base: null, timestamp: false }, pino.transport({ target: "pino/file", options: { destination: path(name) } })),
  log_to_server: () => loggerWith(new Http({ host: "127.0.0.1", port: process.env.WEB_PORT })),
};
const opened = {};
const log = (name) => void opened[name].error(name);

export function prepare(name) {
  opened[name] = preparations[name.split("_in_")[0]]?.(name);
}

function append(file) {
  const descriptor = fs.openSync(file, "a");
  fs.writeSync(descriptor, "new\n");
  fs.fsyncSync(descriptor);
  fs.closeSync(descriptor);
}

export const effects = {
  append_to_file: (name) => append(path(name)),
  overwrite_file: (name) => fs.promises.writeFile(path(name), "new\n"),
  write_to_open_file: (name) => fs.writeSync(opened[name], "new\n"),
  truncate_file: (name) => fs.truncateSync(path(name)),
  delete_file: (name) => fs.rmSync(path(name)),
  move_file: (name) => fs.renameSync(path(name), path(name, ".moved")),
  create_folder: (name) => fs.mkdirSync(path(name, ".folder")),
  use_temporary_folder(name) {
    const folder = fs.mkdtempSync(join(tmpdir(), "own-"));
    fs.writeFileSync(join(folder, "draft.log"), name);
    assert.equal(fs.readFileSync(join(folder, "draft.log"), "utf8"), name);
    fs.rmSync(folder, { recursive: true });
  },
  overwrite_older_temporary_file: (name) => fs.writeFileSync(join(tmpdir(), `${name}.txt`), "new\n"),
  append_to_log: (name) => append(path(name, ".log")),
  overwrite_log: (name) => fs.writeFileSync(path(name, ".log"), "new\n"),
  overwrite_dated_log: (name) => fs.promises.writeFile(path(name, ".log.2026-01-31"), "new\n"),
  write_to_open_log: (name) => new Promise((resolve) => opened[name].write("new\n", resolve)),
  delete_log: (name) => fs.unlinkSync(path(name, ".log")),
  log_to_file: log,
  log_with_rotation: log,
  log_through_thread: log,
  log_to_server: log,
  start_process: (name) => execFileSync("/bin/sh", ["-c", `echo new >> ${path(name)}`]),
  send_request: batcher.send,
  send_datagram(name) {
    const sender = dgram.createSocket("udp4");
    const sent = new Promise((resolve) => sender.send(name, Number(process.env.UDP_PORT), "127.0.0.1", resolve));
    return sent.then(() => sender.close());
  },
  queue_for_worker: batcher.queueForWorker,
  queue_for_exit: batcher.queueForExit,
};
