/** Calls functions with the changes of the sandbox's tables, as Lambda's event source mappings do (docs/dynamodb/triggers.md). */

import { openFile } from "./running.js";

export interface StreamRecord {
  eventID: string;
  eventName: "INSERT" | "MODIFY" | "REMOVE";
  eventSourceARN: string;
  awsRegion: string;
  dynamodb: {
    Keys: Item;
    NewImage?: Item;
    OldImage?: Item;
    SequenceNumber: string;
    ApproximateCreationDateTime: number;
  };
}

// biome-ignore lint/suspicious/noExplicitAny: it must fit the types of both the SDK and aws-lambda
type Foreign = any;
type Item = Record<string, Foreign>;

export interface StreamEvent {
  Records: StreamRecord[];
}

/** A Lambda handler. It must return a promise or its result, because it gets no callback. */
export type Handler<Event = StreamEvent> = (event: Event, context: Foreign, callback: never) => unknown;

/** These have the meanings, defaults and limits of Lambda's settings. */
export interface TriggerSettings {
  batchSize?: number;
  /** In seconds. */
  batchingWindow?: number;
  retries?: number;
  bisectOnError?: boolean;
  /** Whether the function may return `batchItemFailures`. */
  reportFailures?: boolean;
  /** Patterns such as `{ eventName: ["INSERT"] }`. A record must match one of them. */
  filters?: object[];
}

export interface Trigger {
  readonly name: string;
  remove(): Promise<void>;
}

export const triggers = {
  /** The function gets all changes after this has resolved. The trigger ends like data that is written at the same place. */
  async add<Event = StreamEvent>(table: string, handler: Handler<Event>, settings?: TriggerSettings): Promise<Trigger> {
    return openFile().functions.add(table, handler as Handler<unknown>, settings ?? {});
  },
  /**
   * Resolves when the sandbox's triggers have processed all changes. Rejects if a function keeps failing, or after
   * `timeoutMs`, which is 20,000 by default. That error names what blocks a trigger.
   */
  async caughtUp(options: { timeoutMs?: number } = {}): Promise<void> {
    return openFile().functions.caughtUp(options);
  },
};
