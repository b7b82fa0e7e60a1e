/*
 * exchange.h
 *	  The flow of messages between a pool's clients and its server connections (decision 0043).
 *
 * PgBouncer logs both sides in, and lends the server connections.  From then on hooks.patch gives their bytes to the
 * files of this folder.  The console, the password lookup and replication connections stay with PgBouncer's own code.
 *
 * bouncer.h includes this file.  PgBouncer has one thread, and zeroes each new PgSocket.
 */

/* All names that the pool gives to statements on a server begin with this.  The numbers after it begin at 1. */
#define SERVER_NAME_PREFIX "PGBOUNCER_"
/* For a statement of the pool's own.  Each use closes it first. */
#define STAND_IN_NAME SERVER_NAME_PREFIX "0"
/* No statement has this name. */
#define UNKNOWN_NAME SERVER_NAME_PREFIX "unknown"

/* Only the head of a message is held in memory.  Its rest passes as it arrives. */
typedef struct Message
{
	char type;
	unsigned length; /* with the type and the length themselves */
	unsigned head_length;
	const uint8_t *head;
} Message;

typedef enum Verdict
{
	VERDICT_PASS,
	VERDICT_REPLACED, /* the handler has written something in place of the head */
	VERDICT_DROP,
	/* With one of these the handler has changed nothing, and gets the same message again. */
	VERDICT_NEEDS_SERVER,
	VERDICT_NEEDS_ANSWER,
	VERDICT_TERMINATE,
	VERDICT_INVALID,
	VERDICT_AMBIGUOUS_COPY
} Verdict;

typedef struct Stream
{
	struct MBuf held;	/* the part of a head that has arrived */
	unsigned remaining; /* bytes after the head of the current message */
	bool drops_remaining;
} Stream;

typedef enum Outcome
{
	OUTCOME_ANSWERED,
	OUTCOME_FAILED,
	OUTCOME_SKIPPED,
	OUTCOME_LOST /* the server connection is gone, and the client may be gone too */
} Outcome;

/* A message that a server has yet to answer. */
typedef struct Request
{
	struct List node;
	char type;
	bool is_hidden;	 /* the pool's own: the client sees its error, but not its success */
	uint64_t number; /* grows with each request of any connection */
	uint64_t batch;

	bool changes_named;
	struct ClientStatement *added;	 /* to the client, which loses it again unless the request succeeds */
	struct ClientStatement *removed; /* from the client, which gets it back unless the request succeeds */
	struct Text *text;				 /* that the server is to parse or to close */
	bool is_deallocation;

	bool changes_unnamed;
	struct Unnamed *unnamed; /* of the client's own Parse */
} Request;

typedef struct ClientExchange
{
	bool awaits_answer; /* it is paused until its server has said more */
	struct ClientStatement *statements;
	struct Unnamed *unnamed;  /* as the answers have confirmed it */
	char *bound_deallocation; /* the name in the DEALLOCATE that it has just bound */

	struct Settings *startup;	  /* what it was told at its login */
	struct Settings *session;	  /* what it has set since */
	bool has_unreported_settings; /* it has changed a tracked setting on a server that reports nothing */
	bool needs_own_statements;	  /* it has parsed one under settings that did not last */
	unsigned long long last_server;
} ClientExchange;

typedef struct ServerExchange
{
	struct List requests;
	uint64_t batch;	 /* a Sync, Query or FunctionCall ends one; an error skips nothing beyond the next Sync */
	bool is_idle;	 /* it has answered everything, and has no transaction */
	bool is_settled; /* its client has got those answers, too */
	bool skips;		 /* an error has come, and no Sync has followed */
	bool may_flush;	 /* it may have answers that it has not sent */

	bool is_copying;
	bool executes_last; /* the last request, apart from Syncs, was an Execute */
	bool has_synced;	/* a Sync has followed that request */
	bool needs_marker;	/* see copy.c for these three */
	bool lacks_marker;
	bool doubts_syncs;

	struct ServerStatement *statements;
	struct List recently_used;
	uint64_t stale_until; /* the statements that were parsed up to this request are parsed again before a use */
	unsigned named_changes;
	uint64_t named_changes_batch;

	uint64_t unnamed_id; /* 0 if the pool does not know which unnamed statement it has */
	Request *unnamed_change;

	bool reports;
	struct Settings *startup;
	struct Settings *session;
	bool has_changed_settings; /* since it got its last client; so has the next field */
	bool has_own_statements;
	unsigned long long last_client;

	bool is_kept;
	bool must_leave;
	struct List kept_node;
} ServerExchange;

/* A part of each PgSocket. */
typedef struct Exchange
{
	Stream stream;
	ClientExchange client;
	ServerExchange server;
} Exchange;

#define client_part(socket) (&(socket)->exchange.client)
#define server_part(socket) (&(socket)->exchange.server)

/* exchange.c */
bool exchange_takes(PgSocket *socket, SBufEvent event);
bool exchange_client_event(PgSocket *client, SBufEvent event, struct MBuf *data);
bool exchange_server_event(PgSocket *server, SBufEvent event, struct MBuf *data);
void exchange_settle(PgSocket *server);
void exchange_begin_server(PgSocket *server);
void exchange_free_client(PgSocket *client);
void exchange_free_server(PgSocket *server);

/* stream.c */
typedef struct Reader
{
	/* How much of a message the handler needs.  The header and `head_length` bytes are there so far. */
	unsigned (*head_length)(const Message *message);
	Verdict (*handle)(PgSocket *from, const Message *message);
} Reader;

Verdict stream_read(PgSocket *from, struct MBuf *data, const Reader *reader);
bool stream_has_sent_all(PgSocket *from);
void stream_write(PgSocket *from, const void *bytes, size_t length);
void stream_write_header(PgSocket *from, char type, size_t body_length);
void stream_write_string(PgSocket *from, const char *string);
void stream_write_message(PgSocket *from, char type, const void *body, size_t body_length);
const char *message_string(const Message *message, unsigned offset);
void *must_allocate(size_t size);

/* from_client.c, from_server.c */
extern const Reader client_reader;
extern const Reader server_reader;

/* requests.c */
Request *request_add(PgSocket *server, char type);
uint64_t request_last_number(void);
Request *request_first(PgSocket *server);
void request_end(PgSocket *server, Request *request, Outcome outcome);
bool request_ends_batch(char type);
void requests_fail_batch(PgSocket *server);
Request *request_send_sync(PgSocket *client);
Request *request_send_close(PgSocket *client, const char *name);
Request *request_send_parse(PgSocket *client, const char *name, const void *text, size_t length);

/* copy.c */
Verdict copy_from_client(PgSocket *client, const Message *message);
bool copy_allows_request(PgSocket *server);
void copy_after_sync(PgSocket *client);
bool copy_begins(PgSocket *server);
void copy_succeeds(PgSocket *server);
bool copy_fails(PgSocket *server);
Request *copy_skip_unanswered(PgSocket *server, bool is_ready_for_query);

/* session.c */
#define SESSION_REPORT 'r'
void session_ask_for_reports(PgSocket *server, PktBuf *startup);
bool session_takes_parameter(PgSocket *server, const char *name);
void session_begin(PgSocket *client);
void session_note_parameter(PgSocket *server, const char *name, const char *value);
Verdict session_handle_report(PgSocket *server, const Message *message);
void session_free(PgSocket *socket);

/* kept.c */
void kept_set(PgSocket *server, bool is_kept);
void kept_forget(PgSocket *server);
void kept_dismiss_if_due(PgSocket *server);
void kept_follow_shutdown(void);

/* named.c */
bool named_must_wait(PgSocket *server);
void named_note_change(PgSocket *server, Request *request);
Verdict named_parse(PgSocket *client, const Message *message, const char *name);
void named_close(PgSocket *client, const char *name);
const char *named_on_server(PgSocket *client, const char *name);
const char *named_text(PgSocket *client, const char *name);
void named_remove(PgSocket *client, const char *name, Request *request);
void named_remove_all(PgSocket *server, const Request *request);
void named_end_request(PgSocket *server, Request *request, Outcome outcome);
void named_free_client(PgSocket *client);

/* server_statements.c */
struct Text *text_find(const void *bytes, size_t length);
void text_release(struct Text *text);
const char *text_sql(const struct Text *text);
Request *server_statement_parse(PgSocket *client, struct Text *text);
Request *server_statement_refuse_duplicate(PgSocket *client, const void *bytes, size_t length);
const char *server_statement_use(PgSocket *client, struct Text *text, uint64_t parsed_at);
void server_statement_end_request(PgSocket *server, Request *request, Outcome outcome);
void server_statements_free(PgSocket *server);

/* unnamed.c */
#define LARGEST_UNNAMED (16 * 1024 * 1024)
bool unnamed_must_wait(PgSocket *server);
void unnamed_note_change(PgSocket *server, Request *request, const Message *parse);
void unnamed_before_use(PgSocket *client);
const char *unnamed_text(PgSocket *client);
void unnamed_end_request(PgSocket *server, Request *request, Outcome outcome);
void unnamed_free_client(PgSocket *client);

/* deallocate.c */
#define LONGEST_DEALLOCATION 4096
Verdict deallocate_query(PgSocket *client, const Message *message);
void deallocate_note_bind(PgSocket *client, const char *portal, const char *sql);
Verdict deallocate_execute(PgSocket *client, const Message *message);
void deallocate_forget(PgSocket *client);

/* deallocate_syntax.c */
bool read_deallocation(const char *sql, char *name, size_t size);
