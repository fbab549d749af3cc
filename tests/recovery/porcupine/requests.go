// Sends calls as DynamoDB requests. An SDK would hide unknown outcomes behind its retries.

package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand"
	"net/http"
	"strconv"
	"strings"
	"syscall"
	"time"
)

type object = map[string]any

const noResponse = 0 // in the place of an HTTP status

var web = &http.Client{Timeout: 4 * time.Second, Transport: &http.Transport{MaxIdleConnsPerHost: 32}}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func post(url, operation string, parameters object) (status int, body object) {
	request := must(http.NewRequest("POST", url, bytes.NewReader(must(json.Marshal(parameters)))))
	request.Header.Set("X-Amz-Target", "DynamoDB_20120810."+operation)
	request.Header.Set("Content-Type", "application/x-amz-json-1.0")
	request.Header.Set("X-Amz-Date", time.Now().UTC().Format("20060102T150405Z"))
	request.Header.Set("Authorization",
		"AWS4-HMAC-SHA256 Credential=test/20260101/us-east-1/dynamodb/aws4_request, SignedHeaders=host, Signature=0")
	response, err := web.Do(request)
	if errors.Is(err, syscall.ECONNREFUSED) {
		return http.StatusServiceUnavailable, nil
	}
	if err != nil {
		return noResponse, nil
	}
	defer response.Body.Close()
	if json.NewDecoder(response.Body).Decode(&body) != nil {
		return noResponse, nil
	}
	return response.StatusCode, body
}

func valueIn(response any) int64 {
	item, exists := response.(object)["Item"].(object)
	if !exists {
		return 0
	}
	return must(strconv.ParseInt(item["v"].(object)["N"].(string), 10, 64))
}

func number(value int64) object { return object{"N": fmt.Sprint(value)} }

// parameters returns the Get or the Update of one item. Each group has items in both tables.
func (c *call) parameters(group int64, item int) object {
	key := object{"pk": object{"S": fmt.Sprint(group, "-", item)}}
	result := object{"TableName": []string{"left", "right"}[item%2], "Key": key}
	value, isWritten := c.writes[item]
	if !isWritten {
		return result
	}
	placeholders := object{":new": number(value)}
	result["UpdateExpression"], result["ExpressionAttributeValues"] = "SET v = :new", placeholders
	if old, hasCondition := c.expects[item]; hasCondition && old == 0 {
		result["ConditionExpression"] = "attribute_not_exists(v)"
	} else if hasCondition {
		result["ConditionExpression"], placeholders[":old"] = "v = :old", number(old)
	}
	return result
}

func (c *call) request(group int64) object {
	var last object
	var actions []object
	for _, item := range c.reads {
		last = c.parameters(group, item)
		actions = append(actions, object{"Get": last})
	}
	for item := range c.writes {
		last = c.parameters(group, item)
		actions = append(actions, object{"Update": last})
	}
	switch c.operation {
	case "GetItem":
		last["ConsistentRead"] = !*eventual
	case "PutItem":
		item := object{"pk": last["Key"].(object)["pk"], "v": last["ExpressionAttributeValues"].(object)[":new"]}
		return object{"TableName": last["TableName"], "Item": item}
	case "TransactGetItems":
		return object{"TransactItems": actions}
	case "TransactWriteItems":
		return object{"TransactItems": actions, "ClientRequestToken": fmt.Sprint(rand.Int63())}
	}
	return last
}

// perform sends a call, and sets its outcome and the values that it has found.
func (c *call) perform(url string, group int64) {
	request := c.request(group)
	status, body := post(url, c.operation, request)
	if c.operation == "TransactWriteItems" && c.outcomeOf(status, body) == unknown {
		// The token must make a retry harmless. An error of the retry says nothing about the first attempt.
		if status, body = post(url, c.operation, request); status != http.StatusOK {
			status = noResponse
		}
	}
	if c.outcome = c.outcomeOf(status, body); c.outcome != succeeded {
		return
	}
	responses, isTransaction := body["Responses"].([]any)
	if !isTransaction {
		responses = []any{body}
	}
	c.found = values{}
	for position, item := range c.reads {
		c.found[item] = valueIn(responses[position])
	}
}

func (c *call) outcomeOf(status int, body object) outcome {
	isError := func(code string) bool {
		return status == http.StatusBadRequest && strings.Contains(fmt.Sprint(body), code)
	}
	switch {
	case status == http.StatusOK:
		return succeeded
	case isError("ConditionalCheckFailed"):
		return conditionFailed
	case status == http.StatusServiceUnavailable || len(c.writes) == 0 || isError("TransactionConflict"):
		return noEffect
	}
	return unknown
}
