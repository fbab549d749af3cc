Transform: AWS::Serverless-2016-10-31
Resources:
  People:
    Type: AWS::DynamoDB::Table
    Properties:
      TableName: people
      BillingMode: PAY_PER_REQUEST
      AttributeDefinitions:
        - {AttributeName: pk, AttributeType: S}
        - {AttributeName: sk, AttributeType: S}
        - {AttributeName: email, AttributeType: S}
      KeySchema: [{AttributeName: pk, KeyType: HASH}, {AttributeName: sk, KeyType: RANGE}]
      GlobalSecondaryIndexes:
        - IndexName: by-email
          KeySchema: [{AttributeName: email, KeyType: HASH}]
          Projection: {ProjectionType: ALL}
  Guests:
    Type: AWS::DynamoDB::Table
    Properties:
      TableName: guests
      BillingMode: PAY_PER_REQUEST
      AttributeDefinitions: [{AttributeName: pk, AttributeType: S}, {AttributeName: sk, AttributeType: S}]
      KeySchema: [{AttributeName: pk, KeyType: HASH}, {AttributeName: sk, KeyType: RANGE}]
  Forget:
    Type: AWS::Serverless::Function
    Properties:
      CodeUri: functions
      Handler: handlers.forget
      Policies: [DynamoDBReadPolicy: {TableName: !Ref People}]
  ForgetWithPermission:
    Type: AWS::Serverless::Function
    Properties:
      CodeUri: functions
      Handler: handlers.forget_with_permission
      Policies:
        - DynamoDBReadPolicy: {TableName: !Ref People}
        - Statement: [{Effect: Allow, Action: dynamodb:DeleteItem, Resource: !Sub "${People.Arn}"}]
  Find:
    Type: AWS::Serverless::Function
    Properties:
      CodeUri: functions
      Handler: handlers.find
      Policies: [DynamoDBReadPolicy: {TableName: !Ref Guests}]
  FindWithADeployedIndex:
    Type: AWS::Serverless::Function
    Properties:
      CodeUri: functions
      Handler: handlers.find_with_a_deployed_index
      Policies: [DynamoDBReadPolicy: {TableName: !Ref People}]
