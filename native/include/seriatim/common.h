/* Conventions of the C ABI that Aeron's bindings call, and the error codes of all native code. cffi reads the
 * headers, so they hold declarations only.
 *
 * Results:   0 or more is success, and the function documents what the number means. A negative result is one of the
 *            codes below.
 * Ownership: the caller owns the result of a `_new` or a `_load` until its `_free`. Arguments are borrowed for the
 *            call, and memory that a result points to is borrowed until the next call on the same object. Exceptions
 *            are documented at the function.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* --- Error codes, unique across all functions --------------------------------------------------------------------- */

/* Aeron's own codes. */
#define SERIATIM_NOT_CONNECTED -1  /* there is no subscriber */
#define SERIATIM_BACK_PRESSURED -2 /* the slowest subscriber is a full window behind */
#define SERIATIM_ADMIN_ACTION -3   /* the term is rotating; retry */
#define SERIATIM_CLOSED -4         /* closed by the caller, or because the client has stopped */
#define SERIATIM_MAX_POSITION_EXCEEDED -5
#define SERIATIM_AERON -6          /* anything else; `aeron_errmsg` has the message */

/* General. */
#define SERIATIM_INVALID_ARGUMENT -10
#define SERIATIM_PANIC -11     /* a bug in the native code */
#define SERIATIM_NOT_FOUND -12 /* an unknown id */

/* Readers of the log. */
#define SERIATIM_BAD_BLOCK -20
#define SERIATIM_POISON -21 /* a panic while a command was executed */
#define SERIATIM_SKIP_REFUSED -22
#define SERIATIM_UNKNOWN_LOGIC -23
#define SERIATIM_BAD_SNAPSHOT -24

/* Nodes and their clients. */
#define SERIATIM_TIME_JUMP -30
#define SERIATIM_DISCONNECTED -31
#define SERIATIM_SESSION_CLOSED -32
#define SERIATIM_MEMBER_UNFIT -33
#define SERIATIM_MEMBER_DIVERGED -34
#define SERIATIM_WAL_FAILED -35

/* The bindings to Aeron. */
#define SERIATIM_FORKED -40     /* the object belongs to the parent of this forked process */
#define SERIATIM_BUSY -41       /* another call is polling this subscription */
#define SERIATIM_TOO_LONG -42   /* a message does not fit into the empty batch */
#define SERIATIM_CLAIM_LOST -43 /* the driver unblocked the claim before it was committed */
