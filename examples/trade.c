// Two sessions trade in instrument 1. Run `trade [KEY_FILE]` beside `seriatim up`; see docs/guides/rust-and-c.md.

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include <seriatim.h>

#define CAPACITY 64

static void check(SeriatimStatus status)
{
    if (status != SERIATIM_STATUS_OK)
    {
        SeriatimError error = seriatim_last_error();
        fprintf(stderr, "%s\n", error.message);
        exit(EXIT_FAILURE);
    }
}

static SeriatimCommand limit_order(uint64_t cl_ord_id, SeriatimSide side, int64_t quantity, int64_t price)
{
    return (SeriatimCommand){
        .kind = SERIATIM_COMMAND_KIND_NEW_ORDER,
        .ord_type = SERIATIM_ORD_TYPE_LIMIT,
        .time_in_force = SERIATIM_TIME_IN_FORCE_GOOD_TILL_CANCEL,
        .instrument = 1,
        .cl_ord_id = cl_ord_id,
        .side = side,
        .quantity = quantity,
        .price = price,
    };
}

static void print(const char *party, const SeriatimEvent *events, size_t count)
{
    for (const SeriatimEvent *event = events; event < events + count; event++)
    {
        switch (event->kind)
        {
        case SERIATIM_EVENT_KIND_FILLED:
            printf("%s: trade %" PRIu64 ", %" PRId64 " at %" PRId64 "\n", party, seriatim_trade_id(event),
                   event->quantity, event->price);
            break;
        case SERIATIM_EVENT_KIND_REJECTED:
            printf("%s: rejected, reason %d\n", party, event->reason);
            break;
        case SERIATIM_EVENT_KIND_CANCELLED:
            printf("%s: cancelled %" PRId64 "\n", party, event->quantity);
            break;
        }
    }
}

static void call(const char *party, SeriatimClient *client, SeriatimCommand command)
{
    SeriatimEvent events[CAPACITY];
    size_t count;
    check(seriatim_call(client, &command, events, CAPACITY, &count));
    print(party, events, count);
}

int main(int argc, char **argv)
{
    SeriatimConfig config = seriatim_default_config();
    config.key_file = argc > 1 ? argv[1] : NULL;
    SeriatimClient *seller, *buyer;
    check(seriatim_connect(&config, &seller));
    check(seriatim_connect(&config, &buyer));

    call("seller", seller, limit_order(1, SERIATIM_SIDE_SELL, 10, 100));
    call("buyer", buyer, limit_order(1, SERIATIM_SIDE_BUY, 4, 101));

    // The seller's fill is not the response to one of its commands.
    SeriatimEvent events[CAPACITY];
    size_t count;
    bool has_events;
    check(seriatim_wait(seller, UINT64_C(10000000000), &has_events));
    check(seriatim_poll(seller, events, CAPACITY, &count));
    print("seller", events, count);

    call("seller", seller, (SeriatimCommand){ .kind = SERIATIM_COMMAND_KIND_CANCEL_ORDER, .orig_cl_ord_id = 1 });
    check(seriatim_free(buyer));
    check(seriatim_free(seller));
    return EXIT_SUCCESS;
}
