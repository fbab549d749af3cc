Transform: AWS::Serverless-2016-10-31
Resources:
  Stock:
    Type: AWS::Serverless::SimpleTable
    Properties:
      PrimaryKey: {Name: product, Type: String}
  Api:
    Type: AWS::Serverless::Function
    Properties:
      Runtime: nodejs22.x
      Handler: src/stock.reserve
      Policies:
        - DynamoDBCrudPolicy: { TableName: !Ref Stock }
      Environment:
        Variables:
          STOCK_TABLE: !Ref Stock
