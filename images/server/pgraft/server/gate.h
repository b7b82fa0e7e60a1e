/*
 * gate.h
 *	  Refuses commits until the promotion is recorded or without a lease, and WAL to standbys of another promotion.
 */
#ifndef PGRAFT_GATE_H
#define PGRAFT_GATE_H

/* From _PG_init. */
extern void pgraft_gate_install(void);

/* Would a commit be accepted right now?  Any process; takes no lock. */
extern bool pgraft_commits_open(void);

#endif
