// V8 accepts an assignment to a call until it runs, but acorn rejects it.
export function never() {
  never() = 1;
}
