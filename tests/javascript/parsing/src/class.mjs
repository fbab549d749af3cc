export default class extends Object { static run() { return "class" } }
(() => {})();
