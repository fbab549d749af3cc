// Deletes an item at the URL in its argument or in DDB_ENDPOINT, or else at that of its profile.
package main

import (
	"context"
	"log"
	"os"

	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/service/dynamodb"
	"github.com/aws/aws-sdk-go-v2/service/dynamodb/types"
)

func main() {
	settings, err := config.LoadDefaultConfig(context.Background())
	if err != nil {
		log.Fatal(err)
	}
	for _, url := range append(os.Args[1:], os.Getenv("DDB_ENDPOINT")) {
		if url != "" {
			settings.BaseEndpoint = &url
		}
	}
	key := map[string]types.AttributeValue{"id": &types.AttributeValueMemberS{Value: "work"}}
	request := dynamodb.DeleteItemInput{TableName: new("notes"), Key: key}
	if _, err := dynamodb.NewFromConfig(settings).DeleteItem(context.Background(), &request); err != nil {
		log.Fatal(err)
	}
}
