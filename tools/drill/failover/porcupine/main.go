// Checks a history of the drill's clients for linearizability with porcupine. linearizability.py builds and runs it.
//
// Standard input has little-endian 64-bit integers: the number of sessions, and then parts of the history. Each part
// holds an operation count, a fill count, the operations, and the fills. The parts must be linearizable one after the
// other. Standard output has the result, and the number of operations in the parts that passed.
package main

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"log"
	"math"
	"os"
	"slices"

	"github.com/anishathalye/porcupine"
)

// stepsPerOperationMax bounds the memory of the search, which is exponential in a part that is not linearizable.
const stepsPerOperationMax = 50

type operation struct {
	CallNs, ReturnNs int64
	Request          request
	Outcome          outcome
	Fills            int64
}

func main() {
	input := bufio.NewReader(os.Stdin)
	state := venue{lastNumbers: make([]int64, read[int64](input, 1)[0])}
	result, lastCallNs := porcupine.Ok, int64(math.MinInt64)
	for result == porcupine.Ok {
		if _, err := input.Peek(1); err == io.EOF {
			break
		}
		part, earlierCallNs := readPart(input), lastCallNs
		for _, op := range part {
			lastCallNs = max(lastCallNs, op.Call)
			if op.Return < earlierCallNs { // it ended before an operation of an earlier part began
				result = porcupine.Illegal
			}
		}
		if result == porcupine.Ok {
			state, result = checkPart(state, part)
		}
	}
	fmt.Println(result, state.executed)
}

// checkPart returns the state after a part if it is linearizable, and otherwise the state before it.
func checkPart(start venue, part []porcupine.Operation) (venue, porcupine.CheckResult) {
	var orderIDs []int64
	for _, op := range part {
		if op.Input.(request).Kind == newOrder {
			orderIDs = append(orderIDs, op.Output.(response).OrderID)
		}
	}
	slices.Sort(orderIDs)
	end, stepsLeft := start, stepsPerOperationMax*len(part)
	model := porcupine.Model{
		Init:  func() any { return start },
		Equal: func(a, b any) bool { return a.(venue).equal(b.(venue)) },
		Step: func(state, in, out any) (bool, any) {
			next, ok := state.(venue).step(in.(request), out.(response), orderIDs)
			if !ok || stepsLeft == 0 {
				return false, nil
			}
			stepsLeft--
			end = next
			return true, next
		},
	}
	switch {
	case porcupine.CheckOperations(model, part):
		return end, porcupine.Ok
	case stepsLeft == 0:
		return start, porcupine.Unknown
	default:
		return start, porcupine.Illegal
	}
}

func readPart(input io.Reader) (part []porcupine.Operation) {
	counts := read[int64](input, 2)
	operations, fills := read[operation](input, counts[0]), read[fill](input, counts[1])
	for _, op := range operations {
		output := response{op.Outcome, fills[:op.Fills]}
		part = append(part, porcupine.Operation{Call: op.CallNs, Input: op.Request, Return: op.ReturnNs, Output: output})
		fills = fills[op.Fills:]
	}
	return part
}

func read[T any](input io.Reader, count int64) []T {
	values := make([]T, count)
	if err := binary.Read(input, binary.LittleEndian, values); err != nil {
		log.Fatal("the history is cut short: ", err)
	}
	return values
}
