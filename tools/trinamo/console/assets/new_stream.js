// The dialog that turns on a table's stream.

import { openForm } from "./dialogs.js";
import { field, select } from "./fields.js";
import { notice } from "./notices.js";

const VIEW_TYPES = [
  ["NEW_AND_OLD_IMAGES", "new and old images"],
  ["NEW_IMAGE", "new image"],
  ["OLD_IMAGE", "old image"],
  ["KEYS_ONLY", "keys only"],
];

export function turnOnStream(target, done = () => {}) {
  const viewType = select({ value: VIEW_TYPES[0][0], autofocus: true }, VIEW_TYPES);
  const save = (submit) =>
    submit({ requests: ["UpdateTable"] }, async (writer) => {
      const StreamSpecification = { StreamEnabled: true, StreamViewType: viewType.value };
      await writer.call("UpdateTable", { TableName: target.table, StreamSpecification });
      notice("The stream is on.");
      done();
    });
  openForm("Turn on the stream", { target, fields: field("View type", viewType, "What each record has."), verb: "Turn on", save });
}
