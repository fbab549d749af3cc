const TEXTS = [`
export default { title: "New page" };
const a = 1;const b = 2;
`, "};const c", /;const d/.source];

export default () => [TEXTS, new Error().stack.split("\n")[1].match(/:\d+:\d+/)[0]];
