// What DynamoDB promises, as a model for Porcupine.
//
// Each item alone is linearizable, with a transaction as one write of each of its items.
// Each group of items is linearizable for writes and transactions. GetItem is left out there,
// because AWS promises it no order across items.

package main

import (
	"fmt"

	"github.com/anishathalye/porcupine"
)

const itemsInGroup = 3

// state has the value of each item of a group. An absent item has the value 0.
type state [itemsInGroup]int64

// values maps some items of a group to their values.
type values map[int]int64

type outcome string

const (
	succeeded       outcome = "succeeded"
	conditionFailed outcome = "condition failed"
	noEffect        outcome = "no effect" // the checker believes an error that says so
	unknown         outcome = "unknown"   // the call may take effect at any later time, or never
)

type call struct {
	operation              string
	reads                  []int
	expects, writes, found values
	outcome                outcome
}

func (s state) has(wanted values) bool {
	for item, value := range wanted {
		if s[item] != value {
			return false
		}
	}
	return true
}

func step(before, input, _ any) (bool, any) {
	s, c := before.(state), input.(*call)
	if !s.has(c.found) {
		return false, s
	}
	if !s.has(c.expects) {
		return c.outcome != succeeded, s
	}
	for item, value := range c.writes {
		s[item] = value
	}
	return c.outcome != conditionFailed, s
}

var model = porcupine.Model{
	Init:              func() any { return state{} },
	Step:              step,
	DescribeOperation: func(input, _ any) string { return fmt.Sprintf("%+v", *input.(*call)) },
}

func (v values) only(item int) values {
	if value, ok := v[item]; ok {
		return values{item: value}
	}
	return nil
}

// only returns what a call did to one item, or nil if the call says nothing about that item.
func (c *call) only(item int) *call {
	part := &call{c.operation, nil, c.expects.only(item), c.writes.only(item), c.found.only(item), c.outcome}
	mayHaveFailedElsewhere := c.outcome == conditionFailed && len(c.writes) > 1
	if len(part.writes)+len(part.found) == 0 || mayHaveFailedElsewhere {
		return nil
	}
	return part
}

// histories returns the history of each item of a group, and then the history of the whole group.
func histories(operations []porcupine.Operation) [][]porcupine.Operation {
	result := make([][]porcupine.Operation, itemsInGroup+1)
	for _, operation := range operations {
		c := operation.Input.(*call)
		if c.operation != "GetItem" {
			result[itemsInGroup] = append(result[itemsInGroup], operation)
		}
		for item := range itemsInGroup {
			if part := c.only(item); part != nil {
				operation.Input = part
				result[item] = append(result[item], operation)
			}
		}
	}
	return result
}
