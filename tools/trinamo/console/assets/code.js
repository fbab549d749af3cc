// A request as code: for boto3, the AWS SDK for JavaScript, the AWS command line, and trinamo.client. JavaScript uses the
// DocumentClient where that can send the request.
//
// Any program may have sent the request, and the Region and account come from signatures. So every name and value is quoted.

import { h } from "./dom.js";
import { open } from "./dialogs.js";
import { Call, toDocument } from "./documents.js";
import { notice } from "./notices.js";

const snake = (name) => name.replace(/([a-z])([A-Z])/g, "$1_$2").toLowerCase();
const kebab = (name) => snake(name).replaceAll("_", "-");

// JSON in which nothing acts on a terminal or reorders the text. Such a string is also one of Python and JavaScript.
const json = (value) =>
  JSON.stringify(value).replace(
    /[\u007f-\u009f\u2028-\u202e\u2066-\u2069]/g,
    (each) => `\\u${each.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );

// How a language writes a literal. `bytes` takes base64; without it, binary values stay in base64.
const PYTHON = { step: "    ", words: { null: "None", true: "True", false: "False" }, name: json };
const BOTO3 = { ...PYTHON, bytes: (text) => `base64.b64decode(${json(text)})` };
const DOCUMENT = {
  step: "  ",
  padding: " ",
  words: {},
  // Without brackets, this name would set the prototype of the object.
  name: (name) => (name === "__proto__" ? '["__proto__"]' : /^[A-Za-z]\w*$/.test(name) ? name : json(name)),
};
const JAVASCRIPT = { ...DOCUMENT, bytes: (text) => `Buffer.from(${json(text)}, "base64")` };

// A literal, on a line that has `before` characters already. `type` is the name of the member that has the value.
function literal(language, value, indent = "", before = 0, type = "") {
  if (typeof value === "string") return language.bytes && type === "B" ? language.bytes(value) : json(value);
  if (value === null || typeof value !== "object") return language.words[value] ?? json(value);
  if (value instanceof Call)
    return `${value.name}(${value.values.map((each) => literal(language, each, indent)).join(", ")})`;
  const deeper = indent + language.step;
  const isList = Array.isArray(value);
  const entries = isList
    ? value.map((each) => literal(language, each, deeper, 0, type === "BS" ? "B" : ""))
    : Object.entries(value).map(
        ([name, each]) => `${language.name(name)}: ${literal(language, each, deeper, 0, name)}`,
      );
  const [begin, end] = isList ? "[]" : "{}";
  const padding = (!isList && entries.length && language.padding) || "";
  const line = begin + padding + entries.join(", ") + padding + end;
  if (line.length + indent.length + before < 80 && !line.includes("\n")) return line;
  return `${begin}\n${entries.map((each) => `${deeper}${each},\n`).join("")}${indent}${end}`;
}

// The keys that select the account, or none if the program must have its own.
const key = (place) => place.account || "any";
const isOfStreams = (operation) => /(Streams?|ShardIterator|Records)$/.test(operation);
const service = (operation) => (isOfStreams(operation) ? "dynamodbstreams" : "dynamodb");

function boto3(operation, parameters, place) {
  const member = ([name, value]) =>
    /^(?!(None|True|False)$)[A-Z][A-Za-z0-9]*$/.test(name)
      ? `    ${name}=${literal(BOTO3, value, "    ", name.length)},\n`
      : `    **${literal(BOTO3, { [name]: value }, "    ")},\n`;
  const members = Object.entries(parameters).map(member).join("");
  const bytes = members.includes("base64.") ? "import base64\n\n" : "";
  const keys = place.secret ? "" : `    aws_access_key_id=${json(key(place))},\n    aws_secret_access_key="any",\n`;
  return `${bytes}import boto3

dynamodb = boto3.client(
    "${service(operation)}",
    endpoint_url=${json(location.origin)},
    region_name=${json(place.region)},
${keys})
response = dynamodb.${snake(operation)}(
${members})
print(response)
`;
}

function javaScript(operation, parameters, place) {
  const [name, library] = isOfStreams(operation) ? ["DynamoDBStreams", "dynamodb-streams"] : ["DynamoDB", "dynamodb"];
  const keys = place.secret ? "" : `  credentials: { accessKeyId: ${json(key(place))}, secretAccessKey: "any" },\n`;
  const client = `const client = new ${name}Client({
  endpoint: ${json(location.origin)},
  region: ${json(place.region)},
${keys}});`;
  const native = toDocument(operation, parameters);
  if (!native) {
    return `import { ${name}Client, ${operation}Command } from "@aws-sdk/client-${library}";

${client}
const command = new ${operation}Command(${literal(JAVASCRIPT, parameters, "", 40)});
console.dir(await client.send(command), { depth: null });
`;
  }
  const { command, input, hasExactNumbers } = native;
  const imported = ["DynamoDBDocumentClient", `${command}Command`, ...(hasExactNumbers ? ["NumberValue"] : [])];
  const options = hasExactNumbers ? ", { unmarshallOptions: { wrapNumbers: true } }" : "";
  return `import { DynamoDBClient } from "@aws-sdk/client-dynamodb";
import { ${imported.join(", ")} } from "@aws-sdk/lib-dynamodb";

${client}
const docClient = DynamoDBDocumentClient.from(client${options});

const command = new ${command}Command(${literal(DOCUMENT, input, "", 40)});
console.dir(await docClient.send(command), { depth: null });
`;
}

// The members that are written as options. Any other name could be one of the command's own, such as --endpoint-url.
const OPTIONS = new Set(
  `AttributeDefinitions BillingMode ConditionExpression ConsistentRead ExclusiveStartKey ExpressionAttributeNames
  ExpressionAttributeValues FilterExpression GlobalSecondaryIndexes IndexName Item Key KeyConditionExpression KeySchema Limit
  LocalSecondaryIndexes Parameters ProjectionExpression ProvisionedThroughput ReplicaUpdates RequestItems ReturnConsumedCapacity
  ReturnValues ScanIndexForward Select Statement StreamSpecification TableName TransactItems UpdateExpression`.split(/\s+/),
);

// The command takes "-x" for an option, and replaces "file://x" by the file. Control characters need the escapes of JSON.
const isOption = ([name, value]) =>
  OPTIONS.has(name) &&
  value !== null &&
  (typeof value !== "string" || !(/^-|:\/\/|\p{Cc}/u.test(value) || json(value).includes("\\u")));

const shellWord = (text) => (/^[\w.:/-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`);

export const trinamoCommand = (words) => `trinamo ${words} --endpoint ${shellWord(location.origin)}`;

const hasBinary = (value) =>
  value !== null &&
  typeof value === "object" &&
  (typeof value.B === "string" || Array.isArray(value.BS) || Object.values(value).some(hasBinary));

export function commandLine(operation, parameters, place) {
  const option = ([name, value]) =>
    typeof value === "boolean"
      ? `--${value ? "" : "no-"}${kebab(name)}`
      : `--${kebab(name)} ${shellWord(typeof value === "string" ? value : json(value))}`;
  const members = Object.entries(parameters);
  const options = members.every(isOption) ? members.map(option) : [`--cli-input-json ${shellWord(json(parameters))}`];
  const keys = place.secret ? "" : `AWS_ACCESS_KEY_ID=${shellWord(key(place))} AWS_SECRET_ACCESS_KEY=any `;
  const target = `--endpoint-url ${shellWord(location.origin)} --region ${shellWord(place.region)}`;
  const note = hasBinary(parameters) ? "# Binary values need version 2 of the AWS CLI. Version 1 would store the base64 text itself.\n" : "";
  return `${note}${[`${keys}aws ${service(operation)} ${kebab(operation)}`, target, ...options].join(" \\\n  ")}\n`;
}

function client(operation, parameters, place) {
  const account = place.account && !place.secret;
  const keys = account ? `, credentials=Credentials(${json(key(place))}, "any")` : "";
  return `import asyncio

from trinamo.client import ${account ? "Credentials, " : ""}connect


async def main():
    async with connect(${json(location.origin)}, region=${json(place.region)}${keys}) as db:
        response = await db.call(${json(operation)}, ${literal(PYTHON, parameters, "        ")})
        print(response)


asyncio.run(main())
`;
}

// Each takes the name of an operation, which has only letters, its parameters, and the place that it goes to.
export const LANGUAGES = { boto3: boto3, JavaScript: javaScript, "AWS CLI": commandLine, "trinamo.client": client };

export function showCode(operation, parameters, place) {
  let language = localStorage.getItem("language") ?? "boto3";
  const code = h("pre.code", { tabindex: 0 });
  const choose = (name) => {
    language = name in LANGUAGES ? name : "boto3";
    localStorage.setItem("language", language);
    code.textContent = LANGUAGES[language](operation, parameters, place);
    for (const tab of tabs.children) tab.setAttribute("aria-selected", tab.textContent === language);
  };
  const tabs = h(
    "div.tabs",
    { role: "tablist" },
    Object.keys(LANGUAGES).map((name) =>
      h("button", { role: "tab", type: "button", onclick: () => choose(name) }, name),
    ),
  );
  choose(language);
  const copy = async () => {
    try {
      await navigator.clipboard.writeText(code.textContent);
      notice("Copied.");
    } catch {
      getSelection().selectAllChildren(code); // only pages of this machine or with HTTPS may write to the clipboard
      notice("The code is selected. Press Ctrl+C to copy it.");
    }
  };
  open(`${operation} as code`, () =>
    h("div", tabs, code, h("footer", h("button.primary", { onclick: copy, autofocus: true }, "Copy"))),
  );
}
