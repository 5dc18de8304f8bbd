/* Looks each host name up on a thread of its own, so that a slow lookup delays only the channel that has the name.
 *
 * Aeron's conductor executes one command at a time, and its resource agent also allocates all log buffers. Here a
 * client's command is set aside during its lookup, and later commands overtake it.
 */

#define _GNU_SOURCE /* as Aeron's own files do: its headers need `struct mmsghdr` */

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "driver_agent.h"

#define PENDING AERON_DRIVER_NATIVE_RESOURCE_AGENT_COMMAND_STATE_PENDING
#define SUCCEEDED AERON_DRIVER_NATIVE_RESOURCE_AGENT_COMMAND_STATE_SUCCEEDED
#define FAILED AERON_DRIVER_NATIVE_RESOURCE_AGENT_COMMAND_STATE_FAILED

/* Bounds the threads. A further lookup fails at once. */
#define LOOKUPS_MAX 256
/* Aeron repeats a re-resolution within six seconds, unless the channel has recovered or is closed. */
#define UNCLAIMED_NS_MAX (10000 * MS_NS)

typedef aeron_driver_native_resource_agent_command_result_t result_t;
typedef aeron_driver_native_resource_agent_proxy_t proxy_t;

/* Aeron's headers omit it. */
void aeron_driver_conductor_on_operation_succeeded(aeron_driver_conductor_t *conductor, int64_t correlation_id);

typedef struct lookup
{
    /* The thread uses only these fields, because it may outlive the driver. */
    aeron_udp_channel_async_parse_t parse; /* without a channel, `address` is resolved instead */
    aeron_name_resolver_async_resolve_t address;
    result_t result;
    int64_t done_ns;
    char fifo_path[AERON_MAX_PATH + sizeof(FIFO_NAME)];
    atomic_int references;

    /* The client's command that waits, and its fields for the outcome. */
    aeron_driver_conductor_client_command_t *command;
    aeron_udp_channel_async_parse_t *command_parse;
    aeron_name_resolver_async_resolve_t *command_address;
    result_t *command_result;
    const void *endpoint; /* identifies a re-resolution; never dereferenced */
    struct lookup *next;
}
lookup_t;

/* Returns the head of a driver's lookups, oldest first. It is the state of a hook that Seriatim does not set. */
static lookup_t **lookups_of(aeron_driver_context_t *context)
{
    return (lookup_t **)&context->termination_hook_state;
}

bool seriatim_has_default_resolver(const aeron_driver_context_t *context)
{
    return NULL == context->resolver_interface &&
        aeron_default_name_resolver_supplier == context->name_resolver_supplier_func;
}

/* True if the delimiters of `[host%scope]:port/prefix` are out of order. Aeron's parsers then overrun a buffer. */
static bool is_disordered(const char *address)
{
    const char *prefix = NULL == address ? NULL : strchr(address, '/');
    return (NULL != address && '\0' != *address && NULL != strchr(address + 1, '[')) ||
        (NULL != prefix && NULL != strpbrk(prefix, ":]"));
}

/* Guards the parser for destinations, which are not parsed as channels. */
int seriatim_address_split(const char *address, aeron_parsed_address_t *parsed)
{
    if (is_disordered(address))
    {
        AERON_SET_ERR(EINVAL, "%s is not HOST:PORT", address);
        return -1;
    }
    return aeron_address_split(address, parsed);
}

/* True if `host[:port][/prefix]` has a host name. Aeron reports a malformed address without a lookup. */
static bool has_name(const char *address)
{
    aeron_parsed_interface_t parsed;
    struct sockaddr_storage numeric;
    if (NULL == address || is_disordered(address) || aeron_interface_split(address, &parsed) < 0)
    {
        aeron_err_clear();
        return false;
    }
    return !(6 == parsed.ip_version_hint ? aeron_try_parse_ipv6 : aeron_try_parse_ipv4)(parsed.host, &numeric);
}

static bool is_done(lookup_t *lookup)
{
    return PENDING != __atomic_load_n(&lookup->result.state, __ATOMIC_ACQUIRE);
}

static void fail(result_t *result, int code, const char *message)
{
    result->payload.error.code = code;
    result->payload.error.message = strdup(message);
    __atomic_store_n(&result->state, FAILED, __ATOMIC_RELEASE);
}

static void release(lookup_t *lookup)
{
    if (0 == --lookup->references)
    {
        aeron_udp_channel_delete(lookup->parse.channel);
        free(lookup->result.payload.error.message);
        free(lookup);
    }
}

static void *look_up(void *state)
{
    lookup_t *lookup = state;
    aeron_name_resolver_async_resolve_t *address = &lookup->address;
    aeron_name_resolver_t resolver;
    aeron_default_name_resolver_supplier(&resolver, NULL, NULL);
    int code = NULL != lookup->parse.channel ? aeron_udp_channel_finish_parse(&resolver, &lookup->parse) :
        aeron_name_resolver_resolve_host_and_port(
            &resolver, address->endpoint_name, address->uri_param_name, false, &address->resolved_address);
    lookup->done_ns = aeron_nano_clock();
    if (code < 0)
    {
        fail(&lookup->result, aeron_errcode(), aeron_errmsg());
    }
    else
    {
        __atomic_store_n(&lookup->result.state, SUCCEEDED, __ATOMIC_RELEASE);
    }
    int fifo_fd = open(lookup->fifo_path, O_RDWR | O_NONBLOCK | O_CLOEXEC);
    if (fifo_fd >= 0)
    {
        ssize_t written = write(fifo_fd, "", 1);
        (void)written; /* a full FIFO wakes the driver too */
        close(fifo_fd);
    }
    release(lookup);
    return NULL;
}

/* Starts a copy of `request`. Returns false if that is not possible now. */
static bool start(aeron_driver_context_t *context, const lookup_t *request)
{
    lookup_t **end = lookups_of(context), *lookup;
    int count = 0;
    for (; NULL != *end; end = &(*end)->next)
    {
        count++;
    }
    if (count >= LOOKUPS_MAX || NULL == (lookup = malloc(sizeof(*lookup))))
    {
        return false;
    }
    *lookup = *request;
    lookup->references = 2;
    snprintf(lookup->fifo_path, sizeof(lookup->fifo_path), "%s/%s", context->aeron_dir, FIFO_NAME);
    pthread_t thread;
    if (0 != pthread_create(&thread, NULL, look_up, lookup))
    {
        free(lookup);
        return false;
    }
    pthread_detach(thread);
    *end = lookup;
    return true;
}

static bool start_for_command(aeron_driver_context_t *context, const lookup_t *request)
{
    bool is_started = start(context, request);
    if (!is_started)
    {
        fail(request->command_result, -AERON_ERROR_CODE_UNKNOWN_HOST, "too many name lookups are unfinished");
    }
    return is_started;
}

static void remove_lookup(lookup_t **link)
{
    lookup_t *lookup = *link;
    *link = lookup->next;
    release(lookup);
}

void seriatim_driver_native_resource_agent_proxy_parse_udp_channel(
    proxy_t *proxy, aeron_udp_channel_async_parse_t *parse, result_t *result)
{
    aeron_driver_context_t *context = proxy->native_resource_agent->context;
    aeron_udp_channel_params_t *udp = &parse->channel->uri.params.udp;
    bool is_udp = AERON_URI_UDP == parse->channel->uri.type;
    if (is_udp && (is_disordered(udp->endpoint) || is_disordered(udp->control) || is_disordered(udp->bind_interface)))
    {
        fail(result, -AERON_ERROR_CODE_INVALID_CHANNEL, "an address of the channel is not HOST:PORT");
    }
    else if (!is_udp || !seriatim_has_default_resolver(context) ||
        !(has_name(udp->endpoint) || has_name(udp->control) || has_name(udp->bind_interface)))
    {
        aeron_driver_native_resource_agent_proxy_parse_udp_channel(proxy, parse, result);
    }
    else if (start_for_command(context, &(lookup_t){ *parse, .command_parse = parse, .command_result = result }))
    {
        parse->channel = NULL;
    }
}

void seriatim_driver_native_resource_agent_proxy_resolve_address(
    proxy_t *proxy, aeron_name_resolver_async_resolve_t *address, result_t *result)
{
    aeron_driver_context_t *context = proxy->native_resource_agent->context;
    lookup_t request = { .address = *address, .command_address = address, .command_result = result };
    if (seriatim_has_default_resolver(context) && has_name(address->endpoint_name))
    {
        start_for_command(context, &request);
    }
    else
    {
        aeron_driver_native_resource_agent_proxy_resolve_address(proxy, address, result);
    }
}

/* Returns true if an earlier lookup has found a new address. The endpoint may be freed during a lookup, so the result
 * waits for Aeron's next request. */
static bool has_moved(aeron_driver_conductor_t *conductor, aeron_command_re_resolve_t *command, void *new_address)
{
    lookup_t request = { .address.uri_param_name = AERON_UDP_CHANNEL_ENDPOINT_KEY, .endpoint = command->endpoint };
    char *name = request.address.endpoint_name;
    snprintf(name, sizeof(request.address.endpoint_name), "%s", command->endpoint_name);
    lookup_t **link = lookups_of(conductor->context);
    while (NULL != *link && ((*link)->endpoint != command->endpoint || strcmp((*link)->address.endpoint_name, name)))
    {
        link = &(*link)->next;
    }
    bool is_new = false;
    if (NULL != *link)
    {
        result_t *result = &(*link)->result;
        if (!is_done(*link))
        {
            return false;
        }
        if (NULL != result->payload.error.message)
        {
            aeron_distinct_error_log_record(
                &conductor->error_log, result->payload.error.code, result->payload.error.message);
        }
        size_t bytes = sizeof(struct sockaddr_storage);
        memcpy(new_address, &(*link)->address.resolved_address, bytes);
        is_new = SUCCEEDED == result->state && 0 != memcmp(new_address, &command->existing_addr, bytes);
        remove_lookup(link);
    }
    if (!is_new && has_name(name))
    {
        start(conductor->context, &request);
    }
    return is_new;
}

void seriatim_driver_conductor_on_re_resolve_endpoint(void *state, void *item)
{
    aeron_driver_conductor_t *conductor = state;
    aeron_command_re_resolve_t *command = item;
    aeron_send_channel_endpoint_t *endpoint = command->endpoint;
    struct sockaddr_storage address;
    if (!seriatim_has_default_resolver(conductor->context))
    {
        aeron_driver_conductor_on_re_resolve_endpoint(conductor, command);
    }
    else if (AERON_SEND_CHANNEL_ENDPOINT_STATUS_ACTIVE == endpoint->conductor_fields.status &&
        has_moved(conductor, command, &address))
    {
        aeron_driver_sender_proxy_on_resolution_change(
            conductor->context->sender_proxy, command->endpoint_name, endpoint, &address);
    }
}

void seriatim_driver_conductor_on_re_resolve_control(void *state, void *item)
{
    aeron_driver_conductor_t *conductor = state;
    aeron_command_re_resolve_t *command = item;
    aeron_receive_channel_endpoint_t *endpoint = command->endpoint;
    struct sockaddr_storage address;
    if (!seriatim_has_default_resolver(conductor->context))
    {
        aeron_driver_conductor_on_re_resolve_control(conductor, command);
    }
    else if (AERON_RECEIVE_CHANNEL_ENDPOINT_STATUS_ACTIVE == endpoint->conductor_fields.status &&
        has_moved(conductor, command, &address))
    {
        aeron_driver_receiver_proxy_on_resolution_change(
            conductor->context->receiver_proxy, command->endpoint_name, endpoint, command->destination, &address);
    }
}

static void cancel(aeron_driver_conductor_t *conductor, lookup_t *lookup)
{
    if (NULL != lookup->command)
    {
        lookup->command->free(conductor, lookup->command);
    }
    lookup->command = NULL;
    lookup->command_result = NULL;
}

/* Executes a client's command. A removal must not overtake the registration that it cancels. */
static aeron_rb_read_action_t on_command(int32_t type, const void *message, size_t length, void *state)
{
    aeron_driver_conductor_t *conductor = state;
    const aeron_remove_subscription_command_t *removal = message; /* that of a publication begins alike */
    bool is_removal = length >= sizeof(*removal) &&
        (AERON_COMMAND_REMOVE_PUBLICATION == type || AERON_COMMAND_REMOVE_SUBSCRIPTION == type);
    lookup_t **lookups = lookups_of(conductor->context);
    for (lookup_t *lookup = *lookups; is_removal && NULL != lookup; lookup = lookup->next)
    {
        if (NULL != lookup->command && lookup->command->correlated->correlation_id == removal->registration_id)
        {
            cancel(conductor, lookup);
            aeron_driver_conductor_on_operation_succeeded(conductor, removal->correlated.correlation_id);
            return AERON_RB_CONTINUE;
        }
    }
    aeron_rb_read_action_t action = aeron_driver_conductor_on_command(type, message, length, conductor);
    for (lookup_t *lookup = *lookups; NULL != lookup; lookup = lookup->next)
    {
        if (NULL != lookup->command_result && NULL == lookup->command)
        {
            lookup->command = conductor->client_command;
            conductor->client_command = NULL;
        }
    }
    return action;
}

static void resume(aeron_driver_conductor_t *conductor, lookup_t *lookup)
{
    if (NULL != lookup->command_parse)
    {
        *lookup->command_parse = lookup->parse;
    }
    else
    {
        *lookup->command_address = lookup->address;
    }
    *lookup->command_result = lookup->result;
    lookup->parse.channel = NULL;
    lookup->result.payload.error.message = NULL;
    conductor->client_command = lookup->command;
}

/* The conductor calls this for its next client command. One whose lookup is done comes first. */
size_t seriatim_mpsc_rb_controlled_read(
    aeron_mpsc_rb_t *commands, aeron_rb_controlled_handler_t handler, void *state, size_t limit)
{
    aeron_driver_conductor_t *conductor = state;
    for (lookup_t **link = lookups_of(conductor->context); NULL != *link; link = &(*link)->next)
    {
        lookup_t *lookup = *link;
        if (is_done(lookup) && (NULL == lookup->endpoint || aeron_nano_clock() - lookup->done_ns > UNCLAIMED_NS_MAX))
        {
            if (NULL != lookup->command)
            {
                resume(conductor, lookup);
            }
            remove_lookup(link);
            return 1;
        }
    }
    return aeron_mpsc_rb_controlled_read(commands, on_command, conductor, limit);
}

void seriatim_driver_conductor_on_close(void *state)
{
    aeron_driver_conductor_t *conductor = state;
    for (lookup_t **lookups = lookups_of(conductor->context); NULL != *lookups; remove_lookup(lookups))
    {
        cancel(conductor, *lookups);
    }
    aeron_driver_conductor_on_close(conductor);
}
