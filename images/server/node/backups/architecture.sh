# shellcheck shell=bash
#
# Some indexes depend on the processor architecture (scripts/access/architecture.ts). The data itself records its
# architecture, so every backup and every standby cluster has the record that fits its indexes, at any point in time.
#
#   pgraft_architecture  one row. `name` is the architecture that writes the data. `former` is the one before it, for as
#                        long as indexes are left to rebuild, and `rebuilt` has the files of those that are done.

readonly own_architecture="substring(version() FROM ' on ([^-,]+)')"

# A poll and a command may both find the table missing. Its key allows an UPDATE under a publication of all tables.
readonly record_architecture="DO \$\$ BEGIN
  IF to_regclass('pgraft_architecture') IS NOT NULL THEN RETURN; END IF;
  CREATE TABLE pgraft_architecture (
    is_only boolean PRIMARY KEY DEFAULT true CHECK (is_only), name text NOT NULL, former text, rebuilt text[] NOT NULL DEFAULT '{}');
  INSERT INTO pgraft_architecture (name) VALUES ($own_architecture);
  EXCEPTION WHEN unique_violation OR duplicate_table THEN NULL;
  END \$\$"

# It must precede the first write of a client. An index that both architectures have written to is right on neither, so a
# way back to the former one needs the rebuild too. It is one line, for single-user mode.
readonly change_architecture="DO \$\$ BEGIN IF to_regclass('pgraft_architecture') IS NOT NULL THEN \
UPDATE pgraft_architecture SET name = $own_architecture, former = name, rebuilt = '{}' WHERE name <> $own_architecture; END IF; END \$\$"
