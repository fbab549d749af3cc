Transform: AWS::Serverless-2016-10-31
Resources:
  Trades:
    Type: AWS::DynamoDB::Table
    Properties:
      TableName: trades
      BillingMode: PAY_PER_REQUEST
      AttributeDefinitions: [{AttributeName: id, AttributeType: S}]
      KeySchema: [{AttributeName: id, KeyType: HASH}]
      StreamSpecification: {StreamViewType: NEW_AND_OLD_IMAGES}
  Audit:
    Type: AWS::Serverless::Function
    Properties:
      Runtime: python3.14
      Handler: audit.handler
      Events:
        Changes:
          Type: DynamoDB
          Properties: {Stream: !GetAtt Trades.StreamArn, StartingPosition: LATEST}
