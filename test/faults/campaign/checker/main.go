// Command checker asks Porcupine whether the history of each key is linearizable.
//
// It reads a JSON array of histories, each an array of operations (../history.ts), and prints
// an array with "Ok", "Illegal" or "Unknown" for each. "Unknown" means that the time ran out.
package main

import (
	"encoding/json"
	"flag"
	"log"
	"math"
	"os"
	"time"

	"github.com/anishathalye/porcupine"
)

// absent is the value of a key without a row. No client writes it.
const absent = 0

type operation struct {
	Kind string
	// A write sets Value if the key has Expected, which is absent for an insert.
	Expected, Value int
	Sent            int64
	// Nil if the outcome is unknown.
	Answer *struct {
		At int64
		// The value that was read, or the number of rows that were written.
		Result int
	}
}

var register = porcupine.Model{
	Init: func() any { return absent },
	Step: func(state, input, _ any) (bool, any) {
		op := input.(operation)
		result, next := 0, state
		if op.Kind == "read" {
			result = state.(int)
		} else if state == op.Expected {
			result, next = 1, op.Value
		}
		return op.Answer == nil || op.Answer.Result == result, next
	},
}

func check(history []operation, deadline time.Time) porcupine.CheckResult {
	operations := make([]porcupine.Operation, len(history))
	for i, op := range history {
		// An unanswered write may take effect at any later time. After all others is as good as never.
		operations[i] = porcupine.Operation{Input: op, Call: op.Sent, Return: math.MaxInt64}
		if op.Answer != nil {
			operations[i].Return = op.Answer.At
		}
	}
	left := time.Until(deadline)
	if left <= 0 { // Porcupine would take that for no limit
		return porcupine.Unknown
	}
	return porcupine.CheckOperationsTimeout(register, operations, left)
}

func main() {
	timeout := flag.Duration("timeout", time.Minute, "for all histories together")
	flag.Parse()
	var histories [][]operation
	if err := json.NewDecoder(os.Stdin).Decode(&histories); err != nil {
		log.Fatalf("cannot read the histories: %v", err)
	}
	deadline := time.Now().Add(*timeout)
	results := make([]porcupine.CheckResult, len(histories))
	for i, history := range histories {
		results[i] = check(history, deadline)
	}
	if err := json.NewEncoder(os.Stdout).Encode(results); err != nil {
		log.Fatalf("cannot print the results: %v", err)
	}
}
