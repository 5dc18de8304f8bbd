package main

import "slices"

// Values of the venue's schema.
const (
	newOrder, cancelOrder = 10, 11
	buy                   = 1
	immediateOrCancel     = 3
	unknownOrder          = 10
)

// A request is a command as its client sent it. Any other kind than newOrder and cancelOrder is invalid.
type request struct {
	// Session is an index from 0, and Number counts its commands from 1.
	Session, Number int64
	// ClOrdID names the new order, or the one to cancel.
	Kind, ClOrdID, Side, TimeInForce, Price, Quantity int64
}

// An outcome is a command's result as seen by its client, excluding fills. It has no seq.
type outcome struct {
	RejectReason, OrderID, CancelledQuantity int64
}

// A fill is a trade of an incoming order. Maker is the order whose owner was sent the same trade id; 0 if none was.
type fill struct {
	Maker, Price, Quantity int64
}

type response struct {
	outcome
	fills []fill
}

type order struct {
	id, session, clOrdID, price, leaves int64
}

// A venue is the sequential specification: one book with price-time priority, which executes each session's commands
// once and in order, and issues rising order ids. A step copies the slices that it changes.
type venue struct {
	// sides has the bids and the offers, each in the order of priority.
	sides       [2][]order
	lastNumbers []int64
	lastOrderID int64
	executed    int
}

func (v venue) equal(other venue) bool {
	return v.lastOrderID == other.lastOrderID && slices.Equal(v.lastNumbers, other.lastNumbers) &&
		slices.Equal(v.sides[0], other.sides[0]) && slices.Equal(v.sides[1], other.sides[1])
}

// step executes a command, and reports whether the venue would give this response. Order ids may skip, so a new order
// gets the lowest id in the sorted orderIDs that exceeds lastOrderID.
func (v venue) step(in request, out response, orderIDs []int64) (venue, bool) {
	if in.Number != v.lastNumbers[in.Session]+1 {
		return v, false
	}
	var ok bool
	switch in.Kind {
	case newOrder:
		next, _ := slices.BinarySearch(orderIDs, v.lastOrderID+1)
		ok = next < len(orderIDs) && out.OrderID == orderIDs[next] && v.enter(in, out)
	case cancelOrder:
		ok = len(out.fills) == 0 && v.cancel(in, out.outcome)
	default:
		ok = len(out.fills) == 0 && out.RejectReason != 0
	}
	if ok {
		v.lastNumbers = slices.Clone(v.lastNumbers)
		v.lastNumbers[in.Session]++
		v.executed++
	}
	return v, ok
}

func (v *venue) enter(in request, out response) bool {
	own, sign := 1, int64(-1)
	if in.Side == buy {
		own, sign = 0, 1
	}
	makers, leaves, fills := v.sides[1-own], in.Quantity, out.fills
	for leaves > 0 && len(makers) > 0 && sign*makers[0].price <= sign*in.Price {
		maker, quantity := makers[0], min(leaves, makers[0].leaves)
		if len(fills) == 0 || fills[0] != (fill{maker.id, maker.price, quantity}) &&
			fills[0] != (fill{0, maker.price, quantity}) {
			return false
		}
		leaves, fills, makers = leaves-quantity, fills[1:], makers[1:]
		if maker.leaves -= quantity; maker.leaves > 0 {
			makers = append([]order{maker}, makers...)
		}
	}
	v.sides[1-own], v.lastOrderID = makers, out.OrderID
	expected := outcome{OrderID: out.OrderID}
	if in.TimeInForce == immediateOrCancel {
		expected.CancelledQuantity = leaves
	} else if leaves > 0 {
		queue, position := v.sides[own], 0
		for position < len(queue) && sign*queue[position].price >= sign*in.Price {
			position++
		}
		resting := order{out.OrderID, in.Session, in.ClOrdID, in.Price, leaves}
		v.sides[own] = slices.Insert(slices.Clip(queue), position, resting)
	}
	return len(fills) == 0 && out.outcome == expected
}

func (v *venue) cancel(in request, out outcome) bool {
	for side, queue := range v.sides {
		for position, live := range queue {
			if live.session == in.Session && live.clOrdID == in.ClOrdID {
				v.sides[side] = append(slices.Clip(queue[:position]), queue[position+1:]...)
				return out == outcome{OrderID: live.id, CancelledQuantity: live.leaves}
			}
		}
	}
	return out == outcome{RejectReason: unknownOrder}
}
