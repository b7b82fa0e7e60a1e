/*
 * answer_gate.h
 *	  Withholds a primary's answers while it shows commits that a failover can undo (safety.md R47).
 *
 * That is so at both ends of its life.  A new primary has replayed WAL that perhaps no other server has, so applications
 * wait.  A shutdown, or the death of the postmaster, makes the waiting commits visible, so all sessions end unanswered.
 */
#ifndef PGRAFT_ANSWER_GATE_H
#define PGRAFT_ANSWER_GATE_H

/* A session, at its login.  Administrators do not wait for a new primary. */
extern void pgraft_answer_gate_install(bool is_application);

/* Role worker, on each tick of a primary whose synchronous setting is in force.  True if it should look again soon. */
extern bool pgraft_answers_tick(void);

/* Before an unconfirmed commit becomes visible; for the rest of this run of the server.  Safe in a signal handler. */
extern void pgraft_answers_close(void);

#endif
