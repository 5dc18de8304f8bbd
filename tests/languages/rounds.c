// The scenario of test_scenario.py in C.

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <threads.h>

#include <seriatim.h>

#define CAPACITY 256
#define TIMEOUT_NS UINT64_C(60000000000)

static uint32_t instrument;
static SeriatimClient *client;
static SeriatimSubscription *news;
static SeriatimReceiver *receiver;
static SeriatimMessage message;
static SeriatimEvent events[CAPACITY];
static int fills, messages, trades;

static void check(SeriatimStatus status)
{
    if (status != SERIATIM_STATUS_OK)
    {
        SeriatimError error = seriatim_last_error();
        fprintf(stderr, "%s\n", error.message);
        exit(EXIT_FAILURE);
    }
}

static void print_fills(size_t count)
{
    for (const SeriatimEvent *event = events; event < events + count; event++)
    {
        if (event->kind == SERIATIM_EVENT_KIND_FILLED)
        {
            printf("fill %" PRIu64 " %" PRId64 "\n", event->cl_ord_id, event->price);
            fills++;
        }
    }
}

static void receive(void)
{
    size_t count;
    check(seriatim_poll(client, events, CAPACITY, &count));
    print_fills(count);
    for (bool has_message; check(seriatim_receive(news, 0, &message, &has_message)), has_message; messages++)
    {
        printf("message %" PRIu64 " %.*s\n", message.seq, (int)message.length, (const char *)message.payload);
    }
    SeriatimUpdate updates[CAPACITY];
    check(seriatim_receiver_poll(receiver, updates, CAPACITY, &count));
    for (const SeriatimUpdate *update = updates; update < updates + count; update++)
    {
        if (update->kind == SERIATIM_UPDATE_KIND_TRADED && update->instrument == instrument)
        {
            printf("trade %" PRId64 "\n", update->price);
            trades++;
        }
    }
}

static void trade(int cl_ord_id, SeriatimSide side, int quantity, int price)
{
    SeriatimCommand order = {
        .kind = SERIATIM_COMMAND_KIND_NEW_ORDER,
        .ord_type = SERIATIM_ORD_TYPE_LIMIT,
        .time_in_force = SERIATIM_TIME_IN_FORCE_GOOD_TILL_CANCEL,
        .instrument = instrument,
        .account = instrument,
        .cl_ord_id = cl_ord_id,
        .side = side,
        .quantity = quantity,
        .price = price,
    };
    size_t count;
    check(seriatim_call(client, &order, events, CAPACITY, &count));
    print_fills(count);
    receive();
}

static void query(void)
{
    SeriatimBalance balances[CAPACITY];
    size_t wallets, orders, instruments;
    uint64_t last_event;
    check(seriatim_balances(client, balances, CAPACITY, &wallets));
    check(seriatim_orders(client, NULL, 0, &orders, &last_event));
    check(seriatim_instruments(client, NULL, 0, &instruments));
    for (const SeriatimBalance *wallet = balances; wallet < balances + wallets; wallet++)
    {
        if (wallet->account == instrument && strcmp(wallet->asset, "LOT") == 0)
        {
            printf("queried %zu orders, %s held, %zu instruments\n", orders, wallet->held.text, instruments);
        }
    }
}

static void run_round(int n)
{
    trade(2 * n - 1, SERIATIM_SIDE_SELL, 2, 1000 - n);
    trade(2 * n, SERIATIM_SIDE_BUY, 1, 1000 - n);
    char payload[32];
    size_t length = snprintf(payload, sizeof payload, "%" PRIu32 " %d", instrument, n);
    uint64_t seq;
    check(seriatim_publish(client, "news", payload, length, NULL, &seq));
    printf("published %" PRIu64 "\n", seq);
    check(seriatim_request(client, "echo", payload, length, NULL, TIMEOUT_NS, &message));
    printf("reply %.*s\n", (int)message.length, (const char *)message.payload);
    query();
    fflush(stdout);
}

static void connect_all(char **arguments)
{
    const char *members[] = { arguments[5], NULL }, *topics[] = { "news", NULL };
    SeriatimConfig config = seriatim_default_config();
    config.aeron_dir = arguments[3];
    config.key_file = arguments[4];
    config.members = members;
    config.timeout_ns = TIMEOUT_NS;
    check(seriatim_connect(&config, &client));
    check(seriatim_subscribe(&config, topics, NULL, &news));
    SeriatimReceiverConfig receiver_config = seriatim_default_receiver_config();
    receiver_config.client = client;
    check(seriatim_receiver_connect(&receiver_config, &receiver));
    check(seriatim_receiver_wait_until_current(receiver, TIMEOUT_NS));
}

int main(int argc, char **argv)
{
    if (argc != 6)
    {
        return EXIT_FAILURE;
    }
    instrument = atoi(argv[1]);
    connect_all(argv);
    int n = 0;
    while (getchar() != EOF)
    {
        run_round(++n);
    }
    while (fills != 2 * n || messages != 4 * n || trades != n)
    {
        thrd_sleep(&(struct timespec){ .tv_nsec = 1000000 }, NULL);
        receive();
    }
    SeriatimLevel levels[CAPACITY];
    size_t count;
    check(seriatim_receiver_wait_until_current(receiver, TIMEOUT_NS));
    check(seriatim_receiver_levels(receiver, instrument, SERIATIM_SIDE_SELL, levels, CAPACITY, &count));
    for (const SeriatimLevel *level = levels; level < levels + count; level++)
    {
        printf("ask %" PRId64 " %" PRId64 "\n", level->price, level->quantity);
    }
    check(seriatim_receiver_free(receiver));
    check(seriatim_unsubscribe(news));
    check(seriatim_free(client));
    return EXIT_SUCCESS;
}
