/** The parts of Vitest 3 to 5 that the adapter uses. */

declare module "vitest" {
  interface Task {
    name: string;
    mode: string;
    concurrent?: boolean;
    fails?: boolean;
    /** Only suites have tasks. */
    tasks?: Task[];
    result?: { state: string; pending?: boolean; errors?: unknown[]; hooks?: { beforeEach?: string } };
  }
  interface Context {
    task: Task;
    onTestFinished(hook: () => Promise<void>, timeout: number): void;
  }
  type Hook = (...args: unknown[]) => unknown;
  type GetHooks = (suite: Task) => {
    beforeAll: Hook[];
    afterAll: Hook[];
    afterEach: Hook[];
    beforeEach: ((context: Context) => Promise<void>)[];
    /** Since Vitest 4.1. */
    aroundEach?: ((runTest: () => Promise<void>, context: Context) => Promise<void>)[];
  };

  const TestRunner: { getSuiteHooks: GetHooks } | undefined;
  const vi: object;
  const expect: { getState(): { testPath: string } };
  function beforeEach(hook: () => void, timeout: number): void;
  function beforeAll(hook: (context: object, suite: Task) => Promise<unknown>, timeout: number): void;
  function afterAll(hook: () => Promise<void>, timeout: number): void;
}
