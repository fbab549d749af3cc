/**
 * Only for Jest. Like jsdom, this selects the SDK's build for browsers, which Jest cannot load.
 *
 * @jest-environment-options {"customExportConditions": ["browser"]}
 */

test("a test that does not use DynamoDB", () => {});
