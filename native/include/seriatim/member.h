/* A cluster member: one thread runs it, another checkpoints and reads its reports, and any thread may stop it
 * (native/src/cluster). */
#pragma once

#include "node.h"

typedef struct seriatim_member seriatim_member_t;

/* A member of the cluster. */
typedef struct {
    uint64_t id;
    const char *endpoint; /* host:port */
} seriatim_peer_t;

/* A member's configuration, in addition to that of its node. All is copied. */
typedef struct {
    uint8_t cluster[16];
    uint64_t id;
    const seriatim_peer_t *members; /* this one included, in the same order everywhere */
    size_t member_count;
    const char *journal;               /* its directory */
    const char *ca, *certificate, *key; /* PEM */
    seriatim_log_end_t checkpointed;   /* the end of the segments */
    int64_t election_timeout_ns, stall_timeout_ns;
    uint64_t retained_bytes;  /* memory for recent blocks */
    uint64_t settings_digest; /* of the settings that must be equal on all members */
    int32_t core;             /* for the thread that runs it; -1 for any */
} seriatim_member_config_t;

/* The progress of a member, or of a peer as it last reported. */
typedef struct {
    uint64_t id, term, leader;
    uint64_t last_index, commit, checkpointed; /* of its log, its committed blocks and its segments */
    uint64_t seq, state_hash;                  /* after the last block that it has executed */
    uint8_t role;                              /* the schema's MemberRole */
    bool healthy, connected;
} seriatim_member_status_t;

/* The progress of a member and its peers. */
typedef struct {
    seriatim_member_status_t own, peers[4];
    size_t peer_count;
    uint64_t wal_used_percent;
    uint64_t rejected, unsent, transfers; /* totals of peer messages, and of leadership transfers */
    bool serving;
} seriatim_member_progress_t;

/* A line for the member's log. */
typedef struct {
    uint64_t term, leader;
    char text[64], detail[448]; /* `detail` may be empty */
    bool warning;
} seriatim_member_event_t;

/* Takes ownership of `replica`, even on failure. It has applied exactly the blocks in the segments. */
int seriatim_member_new(const seriatim_node_config_t *node_config, const seriatim_member_config_t *config,
    seriatim_replica_t *replica, seriatim_member_t **member);
/* Frees the member. Returns its replica if it was a follower, for the caller to own, and otherwise NULL. */
seriatim_replica_t *seriatim_member_free(seriatim_member_t *member);
/* Runs in the calling thread, once. Sets `behind` to 0 if the member was stopped, and otherwise to the index through
 * which it must copy blocks from another member. */
int seriatim_member_run(const seriatim_member_t *member, uint64_t *behind);
/* Hands over if it leads, then ends. */
void seriatim_member_stop(const seriatim_member_t *member);
/* Reports that all blocks up to `index` are durable in segments. */
void seriatim_member_checkpointed(const seriatim_member_t *member, uint64_t index);
/* Sets whether checkpoints are blocked, in which case the member does not lead. */
void seriatim_member_set_blocked(const seriatim_member_t *member, bool blocked);
void seriatim_member_progress(const seriatim_member_t *member, seriatim_member_progress_t *progress);
/* Take the next event, and the next notice about clients; they return false if there is none. */
bool seriatim_member_event(const seriatim_member_t *member, seriatim_member_event_t *event);
bool seriatim_member_notice(const seriatim_member_t *member, seriatim_notice_t *notice);
/* Writes the member's final state, once `seriatim_member_run` has returned. */
void seriatim_member_state(const seriatim_member_t *member, seriatim_state_t *state);
