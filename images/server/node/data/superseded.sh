# shellcheck shell=bash
#
# A server whose Raft group a recovery has replaced (safety.md R38). Its data may have writes that the recovery gave up,
# so nothing rewinds, clones or adds it until an operator says `forget` or `recover`. PostgreSQL runs in recovery and
# without Raft: it admits no application, and administrators can read the data.

readonly superseded_advice="the cluster was recovered without this server, which serves no application any more and keeps \
its data, because that data may have writes that the recovered cluster lacks; to save those writes, use psql or pg_dump in \
this server's container; to discard them and add the server again, run pgraft-node forget in that container, and then \
npm run recover -- <the primary>"

is_superseded() {
  [[ -e "$superseded_file" ]]
}

# keep_superseded_data: called by the main loop.
keep_superseded_data() {
  find_loss
  if [[ "$loss" == clone ]] || rejoin_pending; then
    wait_refused "the cluster was recovered without this server, whose data was about to be rewound or replaced; \
PostgreSQL is not started, and the data is kept as it is; to discard that data and add the server again, run \
pgraft-node forget in this server's container, and then npm run recover -- <the primary>"
  else
    note "$superseded_advice"
    run_postgresql
  fi
}
