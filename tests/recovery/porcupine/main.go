// Records reads, writes and transactions against several endpoints, and has Porcupine check the history.
//
//	checker [-eventual] URL...
//
// For each line of its input, it prints a line once enough further calls have succeeded. At the end of the input, it
// reads all items again, and prints a report as JSON. It draws the first illegal history in illegal.html.
package main

import (
	"bufio"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"math"
	"math/rand"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/anishathalye/porcupine"
)

const (
	clients      = 9
	writers      = 12  // at each node: one for each table, and two for transactions
	callsInGroup = 120 // the cost of a check grows exponentially with a history's unknown outcomes
	callsInStep  = 150
	waitMax      = time.Minute
	errorPause   = 40 * time.Millisecond
	writerPause  = 10 * time.Millisecond
)

var eventual = flag.Bool("eventual", false, "read with eventual consistency")

var operations = []string{
	"GetItem", "GetItem", "GetItem", "PutItem", "UpdateItem", "UpdateItem", "TransactGetItems", "TransactWriteItems",
}

type recorder struct {
	start                       time.Time
	begun, successes, lastValue atomic.Int64
	stopped                     atomic.Bool
	lock                        sync.Mutex
	groups                      map[int64][]porcupine.Operation
	counts                      map[string]int
}

// draw returns a random call. Its conditions expect the values that its client has last seen.
func (r *recorder) draw(seen state) *call {
	c := &call{operation: operations[rand.Intn(len(operations))], expects: values{}, writes: values{}}
	items, written := rand.Perm(itemsInGroup), 0
	switch c.operation {
	case "GetItem":
		c.reads = items[:1]
	case "TransactGetItems":
		c.reads = items
	case "TransactWriteItems":
		written = 2
	default:
		written = 1
	}
	for _, item := range items[:written] {
		c.writes[item] = r.lastValue.Add(1)
		if c.operation != "PutItem" && rand.Intn(2) == 0 {
			c.expects[item] = seen[item]
		}
	}
	return c
}

func (r *recorder) record(client int, group int64, c *call) {
	operation := porcupine.Operation{ClientId: client, Input: c, Call: int64(time.Since(r.start)), Return: math.MaxInt64}
	c.perform(flag.Arg(client%flag.NArg()), group)
	if c.outcome != unknown {
		operation.Return = int64(time.Since(r.start))
	}
	if c.outcome == succeeded && client < clients {
		r.successes.Add(1)
	}
	r.lock.Lock()
	defer r.lock.Unlock()
	r.counts[fmt.Sprintf("%s %s", c.operation, c.outcome)]++
	if c.outcome != noEffect {
		r.groups[group] = append(r.groups[group], operation)
	}
}

func (r *recorder) runClient(client int) {
	var seen state
	for !r.stopped.Load() {
		c := r.draw(seen)
		r.record(client, r.begun.Add(1)/callsInGroup, c)
		for item, value := range c.found {
			seen[item] = value
		}
		if c.outcome == noEffect || c.outcome == unknown {
			time.Sleep(errorPause)
		}
	}
}

// runWriter gives each write a group of its own, so that no later write hides its loss, and no transaction meets a conflict.
// It keeps to its tables, so that it still writes to a leader that is cut off from the other ones.
func (r *recorder) runWriter(writer int) {
	for kind := writer / flag.NArg(); !r.stopped.Load(); time.Sleep(writerPause) {
		value := r.lastValue.Add(1)
		c := &call{operation: "PutItem", writes: values{kind: value}}
		if kind > 1 {
			c = &call{operation: "TransactWriteItems", writes: values{0: value, 1: value}}
		}
		if r.record(clients+writer, -value, c); c.outcome != succeeded {
			time.Sleep(errorPause)
		}
	}
}

func waitUntil(what string, holds func() bool) {
	for deadline := time.Now().Add(waitMax); !holds(); time.Sleep(errorPause) {
		if time.Now().After(deadline) {
			log.Fatalf("waited %v in vain for %s", waitMax, what)
		}
	}
}

// readAll reveals the writes that were lost after the clients had left their group.
func (r *recorder) readAll() {
	groups := make(chan int64, len(r.groups))
	for group := range r.groups {
		groups <- group
	}
	close(groups)
	var reading sync.WaitGroup
	for client := range clients + writers {
		reading.Add(1)
		go func() {
			defer reading.Done()
			for group := range groups {
				waitUntil("a last read", func() bool {
					c := &call{operation: "TransactGetItems", reads: rand.Perm(itemsInGroup)}
					r.record(client, group, c)
					return c.outcome == succeeded
				})
			}
		}()
	}
	reading.Wait()
}

func (r *recorder) check() map[porcupine.CheckResult]int {
	verdicts := map[porcupine.CheckResult]int{}
	for _, group := range r.groups {
		for _, history := range histories(group) {
			verdict, details := porcupine.CheckOperationsVerbose(model, history, waitMax)
			verdicts[verdict]++
			if verdict == porcupine.Illegal && verdicts[verdict] == 1 {
				must(0, porcupine.VisualizePath(model, details, "illegal.html"))
			}
		}
	}
	return verdicts
}

func main() {
	flag.Parse()
	r := &recorder{start: time.Now(), groups: map[int64][]porcupine.Operation{}, counts: map[string]int{}}
	var running sync.WaitGroup
	for client := range clients + writers {
		running.Add(1)
		go func() {
			defer running.Done()
			if client < clients {
				r.runClient(client)
			} else {
				r.runWriter(client - clients)
			}
		}()
	}
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		wanted := r.successes.Load() + callsInStep
		waitUntil("successful calls", func() bool { return r.successes.Load() >= wanted })
		fmt.Println("continued")
	}
	r.stopped.Store(true)
	running.Wait()
	r.readAll()
	fmt.Println(string(must(json.Marshal(object{"calls": r.counts, "verdicts": r.check()}))))
}
