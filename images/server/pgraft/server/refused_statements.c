/*
 * refused_statements.c
 *	  See refused_statements.h.
 */
#include "postgres.h"

#include <sys/stat.h>
#include <unistd.h>

#include "miscadmin.h"
#include "tcop/utility.h"
#include "utils/guc.h"

#include "server/refused_statements.h"
#include "server/settings.h"

/* Generated from owned_settings, which the deploy and the entry point also read. */
static const struct
{
	const char *name;
	const char *setter;
	const char *reason;
	const char *hint; /* empty: it follows from the setter */
} owned[] = {
#include "server/owned_settings_list.h"
};

static ProcessUtility_hook_type utility_before;

static const char *
hint_for(int i)
{
	if (owned[i].hint[0] != '\0')
		return owned[i].hint;
	if (strcmp(owned[i].setter, "cluster") == 0)
		return "There is nothing to set.";
	return psprintf("Change the cluster setting %s and deploy: every server gets it, one after the other.",
					owned[i].setter);
}

static void
refuse_owned(VariableSetStmt *set)
{
	if (set->kind != VAR_SET_VALUE && set->kind != VAR_SET_CURRENT)
		return;
	for (size_t i = 0; i < lengthof(owned); i++)
		if (pg_strcasecmp(set->name, owned[i].name) == 0)
			ereport(ERROR, errcode(ERRCODE_CANT_CHANGE_RUNTIME_PARAM),
					errmsg("parameter \"%s\" cannot be set to \"%s\": pgraft sets it", owned[i].name,
						   ExtractSetVariableArgs(set)),
					errdetail("It belongs to the cluster: %s.", owned[i].reason), errhint("%s", hint_for(i)));
}

/* The entry point keeps the certificate beside the links file while the cluster has TLS (node/postgres/tls-configuration.sh). */
static bool
cluster_has_tls(void)
{
	char directory[MAXPGPATH];

	strlcpy(directory, pgraft_links_file, sizeof directory);
	get_parent_directory(directory);
	return directory[0] != '\0' && access(psprintf("%s/server.pem", directory), F_OK) == 0;
}

/* Without the cluster's TLS these are the user's. */
static void
refuse_tls_setting(VariableSetStmt *set)
{
	static const char *const names[] = {"ssl", "ssl_cert_file", "ssl_key_file"};

	for (size_t i = 0; set->kind == VAR_SET_VALUE && i < lengthof(names); i++)
		if (pg_strcasecmp(set->name, names[i]) == 0 && cluster_has_tls())
			ereport(ERROR, errcode(ERRCODE_CANT_CHANGE_RUNTIME_PARAM),
					errmsg("parameter \"%s\" cannot be set to \"%s\": pgraft sets it", names[i],
						   ExtractSetVariableArgs(set)),
					errdetail("It belongs to a cluster that has TLS: the standbys need it to stream."),
					errhint("Change the cluster setting tls and deploy."));
}

/* A session may set these, so they are allowed as role or database defaults.  Members' streams ignore such defaults. */
static void
refuse_default(VariableSetStmt *set)
{
	static const char *const free[] = {"synchronous_commit", "wal_sender_timeout"};

	for (size_t i = 0; set->name != NULL && i < lengthof(free); i++)
		if (pg_strcasecmp(set->name, free[i]) == 0)
			return;
	refuse_owned(set);
}

/* Rejoining servers, the health check and all commands log in as role postgres to database postgres. */
static void
refuse_loss(const char *name)
{
	if (strcmp(name, "postgres") == 0)
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("\"postgres\" cannot be dropped or renamed: the servers of the cluster log in with it"));
}

/*
 * A role with such a name may log in from every address.  And a deploy takes it for its own, so its creator would get
 * the rights of the pooler or of a database's readers through the admin option.
 */
static void
refuse_reserved_role(const char *name)
{
	if (strncmp(name, "pgraft_", strlen("pgraft_")) == 0 && !superuser())
		ereport(ERROR, errcode(ERRCODE_RESERVED_NAME), errmsg("role name \"%s\" is reserved", name),
				errdetail("The names that begin with \"pgraft_\" belong to the cluster."),
				errhint("Choose another name."));
}

/* PostgreSQL has its own errors for other paths. */
static bool
is_directory(const char *path)
{
	struct stat status;

	return is_absolute_path(path) && stat(path, &status) == 0 && S_ISDIR(status.st_mode);
}

/*
 * The files would be outside the data directory, where they are not cloned, rewound or persisted.  A standby without
 * the directory would also stop when it replays the statement.
 */
static void
refuse_location(const CreateTableSpaceStmt *statement)
{
	if (is_directory(statement->location))
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("tablespace \"%s\" cannot be created: a cluster has no tablespaces of its own",
					   statement->tablespacename),
				errdetail("Its directory, \"%s\", would have to be on every server, and in every copy of the data.",
						  statement->location),
				errhint("Leave TABLESPACE out: all data is on the volume of each server. Put that volume on faster "
						"disks instead."));
}

static void
refuse_statement(Node *statement)
{
	if (IsA(statement, AlterSystemStmt))
	{
		refuse_owned(castNode(AlterSystemStmt, statement)->setstmt);
		refuse_tls_setting(castNode(AlterSystemStmt, statement)->setstmt);
	}
	else if (IsA(statement, AlterDatabaseSetStmt))
		refuse_default(castNode(AlterDatabaseSetStmt, statement)->setstmt);
	else if (IsA(statement, AlterRoleSetStmt))
		refuse_default(castNode(AlterRoleSetStmt, statement)->setstmt);
	else if (IsA(statement, CreateTableSpaceStmt))
		refuse_location(castNode(CreateTableSpaceStmt, statement));
	else if (IsA(statement, DropdbStmt))
		refuse_loss(castNode(DropdbStmt, statement)->dbname);
	else if (IsA(statement, CreateRoleStmt))
		refuse_reserved_role(castNode(CreateRoleStmt, statement)->role);
	else if (IsA(statement, RenameStmt) && castNode(RenameStmt, statement)->renameType == OBJECT_DATABASE)
		refuse_loss(castNode(RenameStmt, statement)->subname);
	else if (IsA(statement, RenameStmt) && castNode(RenameStmt, statement)->renameType == OBJECT_ROLE)
	{
		refuse_loss(castNode(RenameStmt, statement)->subname);
		refuse_reserved_role(castNode(RenameStmt, statement)->newname);
	}
}

static void
process_utility(PlannedStmt *statement, const char *query, bool read_only, ProcessUtilityContext context,
				ParamListInfo params, QueryEnvironment *environment, DestReceiver *dest, QueryCompletion *completion)
{
	refuse_statement(statement->utilityStmt);
	if (utility_before)
		utility_before(statement, query, read_only, context, params, environment, dest, completion);
	else
		standard_ProcessUtility(statement, query, read_only, context, params, environment, dest, completion);
}

void
pgraft_refuse_statements(void)
{
	utility_before = ProcessUtility_hook;
	ProcessUtility_hook = process_utility;
}
