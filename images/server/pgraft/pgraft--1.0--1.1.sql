\echo Use "ALTER EXTENSION pgraft UPDATE TO '1.1'" to load this file. \quit

CREATE FUNCTION pgraft_get_cluster_version() RETURNS text
AS 'MODULE_PATHNAME' LANGUAGE C VOLATILE STRICT PARALLEL SAFE;
COMMENT ON FUNCTION pgraft_get_cluster_version() IS
'Version of pgraft-cluster that a deploy has recorded on this server, NULL if none has';
