/** The parts of the SDK that `transact.mjs` uses. Its declarations refer to the project's own copy. */

declare module "@aws-sdk/lib-dynamodb" {
  interface TransactWriteCommandInput {
    TransactItems: object[] | undefined;
    ClientRequestToken?: string;
  }
  class TransactWriteCommand {
    constructor(input: TransactWriteCommandInput);
  }
  class DynamoDBDocumentClient {
    send(command: TransactWriteCommand): Promise<unknown>;
  }
}
