# shellcheck shell=bash
#
# A server whose Raft group a recovery has replaced (safety.md R38). Its data may have writes that the recovery gave up,
# so nothing rewinds, clones or adds it until an operator says `forget` or `recover`. PostgreSQL runs in recovery and
# without Raft: it admits no application, and administrators can read the data.

readonly superseded_advice="the cluster was recovered without this server, which serves no application any more and keeps \
its data, because that may have writes that the recovery gave up; psql or pg_dump in its container reads them; \
pgraft-node forget there gives them up, and npm run recover then adds the server again"

is_superseded() {
  [[ -e "$superseded_file" ]]
}

# keep_superseded_data: called by the main loop.
keep_superseded_data() {
  find_loss
  if [[ "$loss" == clone ]] || rejoin_pending; then
    wait_refused "the cluster was recovered without this server, whose data was to be replaced and is not started; \
it is kept as it is; pgraft-node forget in its container gives it up, and npm run recover then adds the server again"
  else
    note "$superseded_advice"
    run_postgresql
  fi
}
