// Package shop keeps orders. Total has a bug that `trinamo run --chaos` finds.
package shop

import (
	"context"
	"os"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/feature/dynamodb/attributevalue"
	"github.com/aws/aws-sdk-go-v2/service/dynamodb"
	"github.com/aws/aws-sdk-go-v2/service/dynamodb/types"
)

func table() *string { return aws.String(os.Getenv("ORDERS_TABLE")) }

type Order struct {
	Customer string `dynamodbav:"customer"`
	ID       string `dynamodbav:"id"`
	Cents    int    `dynamodbav:"cents"`
}

func Place(ctx context.Context, db *dynamodb.Client, order Order) error {
	item, err := attributevalue.MarshalMap(order)
	if err == nil {
		_, err = db.PutItem(ctx, &dynamodb.PutItemInput{TableName: table(), Item: item})
	}
	return err
}

// Total reads only the first page of the orders.
func Total(ctx context.Context, db *dynamodb.Client, customer string) (int, error) {
	page, err := db.Query(ctx, &dynamodb.QueryInput{
		TableName:                 table(),
		ConsistentRead:            aws.Bool(true),
		KeyConditionExpression:    aws.String("customer = :c"),
		ExpressionAttributeValues: map[string]types.AttributeValue{":c": &types.AttributeValueMemberS{Value: customer}},
	})
	if err != nil {
		return 0, err
	}
	var orders []Order
	err = attributevalue.UnmarshalListOfMaps(page.Items, &orders)
	total := 0
	for _, order := range orders {
		total += order.Cents
	}
	return total, err
}
