/*
 * counter_sweep.h
 *	  Estimates autovacuum's counters of all tables, once after each promotion.
 */
#ifndef PGRAFT_COUNTER_SWEEP_H
#define PGRAFT_COUNTER_SWEEP_H

/* A table's place in the sweep.  The upper half is its database's OID, and the lower half is its own. */
typedef uint64 PgraftPlace;

/* Kept in shared memory, because each database needs another process.  All zeroes are the start. */
typedef struct PgraftSweep
{
	bool ended;
	int round; /* each round after the first goes over what the round before it has missed */
	int64 not_before_ms;
	PgraftPlace position;	  /* the last place that this round has passed */
	PgraftPlace last;		  /* of this round; 0 in the first round, which has all places */
	PgraftPlace attempt;	  /* the work under way reaches from behind position to here; 0: there is none */
	PgraftPlace missed_after; /* the position at the first miss of this round */
	PgraftPlace missed_last;  /* 0: nothing was missed */
	Oid database;			  /* for the next process; invalid if that has to choose one first */
	Oid owner;				  /* of that database */
} PgraftSweep;

/* Whether pgraft_sweep_continue() has work now. */
extern bool pgraft_sweep_is_due(void);

/*
 * Connects the worker "pgraft way in" to one database, and estimates its tables until about that time.  The process must
 * exit afterwards.  After an error, the next process goes on with the next table.
 */
extern void pgraft_sweep_continue(int64 until_ms);

#endif
