/** Keeps the faults of one test from changing a client's retries in the next. */

/** The private members of the SDK's strategies. Only the deprecated ones have a `retryQuota`. */
interface Strategy {
  mode?: string;
  capacity?: number;
  retryQuota?: { releaseRetryTokens(amount: number): void };
  standardRetryStrategy?: Strategy;
  rateLimiter?: { enabled?: boolean };
}

export interface RetryConfig {
  retryStrategy?: Strategy | (() => Promise<Strategy>);
}

const QUOTA = 500;

/** Refills the retry quota, and turns off the rate limiter that a throttle has turned on. */
export async function renewRetries({ retryStrategy }: RetryConfig): Promise<void> {
  const strategy = typeof retryStrategy === "function" ? await retryStrategy() : retryStrategy;
  if (strategy?.mode !== "standard" && strategy?.mode !== "adaptive") return; // the project's own
  const standard = strategy.standardRetryStrategy ?? strategy;
  if (standard.capacity !== undefined) standard.capacity = Math.max(standard.capacity, QUOTA);
  standard.retryQuota?.releaseRetryTokens(QUOTA);
  if (strategy.rateLimiter?.enabled) strategy.rateLimiter.enabled = false;
}
