Resources:
  Trades:
    Type: AWS::DynamoDB::Table
    Properties:
      TableName: trades
      BillingMode: PAY_PER_REQUEST
      AttributeDefinitions: [{AttributeName: id, AttributeType: S}]
      KeySchema: [{AttributeName: id, KeyType: HASH}]
