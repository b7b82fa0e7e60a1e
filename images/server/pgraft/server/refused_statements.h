/*
 * refused_statements.h
 *	  Refuses statements that would change on one server what must be the same on all.
 */
#ifndef PGRAFT_REFUSED_STATEMENTS_H
#define PGRAFT_REFUSED_STATEMENTS_H

/*
 * From _PG_init(): refuse a value for a setting of owned_settings in ALTER SYSTEM, ALTER DATABASE and ALTER ROLE, and a
 * location in CREATE TABLESPACE.  A cluster with TLS also owns the settings of its certificate.  Only a superuser
 * may give a role a name that begins with pgraft_.
 */
extern void pgraft_refuse_statements(void);

#endif
