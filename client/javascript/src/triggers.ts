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
  /** Only a deletion by TTL has it. */
  userIdentity?: { type: "Service"; principalId: "dynamodb.amazonaws.com" };
}

export interface DiscardedRecord extends StreamRecord {
  /** The name of the trigger. */
  trigger: string;
  /** The error of the last call, as text. It is null if the function never got the record. */
  error: string | null;
  /** Why Lambda gives up, such as "RetryAttemptsExhausted". */
  condition: string;
}

export interface WaitOptions {
  /** 20,000 by default. */
  timeoutMs?: number;
  /** Whether the test expects that a trigger discards records. */
  allowDiscards?: boolean;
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
   * Resolves when the sandbox's triggers have processed all changes. Rejects with a function's error if it keeps
   * failing, or if records were discarded since the last wait. After `timeoutMs`, the error names what blocks a trigger.
   */
  async caughtUp(options: WaitOptions = {}): Promise<void> {
    return openFile().functions.caughtUp(options);
  },
  /** Resolves to the records that the triggers have discarded in this test, and that no replay has delivered. */
  async discarded(): Promise<DiscardedRecord[]> {
    return openFile().functions.discarded();
  },
  /**
   * Gives the functions each discarded record again, and resolves to their number. If a call fails, its record stays
   * discarded, and this rejects with the function's error.
   */
  async replay(): Promise<number> {
    return openFile().functions.replay();
  },
};
